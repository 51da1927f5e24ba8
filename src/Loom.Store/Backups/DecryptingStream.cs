using Loom.Raft;
using Loom.Raft.Platform;
using Loom.Store.Snapshots;

namespace Loom.Store.Backups;

/// <summary>
/// Reads an encrypted backup, and holds one segment in memory. It gives out no byte of a segment before the segment has
/// passed its check. It ends only behind the segment that was written as the last.
/// </summary>
/// <param name="source">Stands behind the head. It is disposed of with this stream.</param>
/// <param name="cipher">Of that head. It is disposed of with this stream.</param>
internal sealed class DecryptingStream(Stream source, SegmentCipher cipher) : ForwardOnlyStream
{
    // One byte more than a segment: that byte shows whether another segment follows.
    private readonly byte[] segment = new byte[SegmentCipher.SegmentBytes + 1];
    private readonly byte[] text = new byte[SegmentCipher.SegmentBytes];
    private ReadOnlyMemory<byte> unread;
    private long offset = SegmentCipher.HeadBytes;
    private int ahead;
    private bool hasEnded;

    public override bool CanRead => true;

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    /// <exception cref="RaftException">Corruption: the file was changed or cut.</exception>
    public override int Read(Span<byte> buffer)
    {
        if (unread.IsEmpty && !hasEnded)
        {
            Advance();
        }

        int count = Math.Min(unread.Length, buffer.Length);
        unread.Span[..count].CopyTo(buffer);
        unread = unread[count..];
        return count;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            cipher.Dispose();
            source.Dispose();
        }

        base.Dispose(disposing);
    }

    private void Advance()
    {
        int full = cipher.NextBytes;
        Span<byte> rest = segment.AsSpan(ahead..(full + 1));
        int got = ahead + source.ReadAtLeast(rest, rest.Length, throwOnEndOfStream: false);
        bool isLast = got <= full;
        ReadOnlySpan<byte> whole = segment.AsSpan(0, Math.Min(got, full));
        if (whole.Length < SegmentCipher.TagBytes)
        {
            throw BackupArchive.Damaged(offset + got, "it ends too early");
        }

        if (!cipher.TryDecrypt(whole, isLast, text))
        {
            throw Damage(whole, isLast);
        }

        unread = text.AsMemory(0, whole.Length - SegmentCipher.TagBytes);
        offset += whole.Length;
        hasEnded = isLast;
        (segment[0], ahead) = (segment[full], 1);
    }

    /// <summary>A segment that passes with the other mark is intact. Then the end of the file is in the wrong place.</summary>
    private RaftException Damage(ReadOnlySpan<byte> whole, bool isLast) =>
        cipher.TryDecrypt(whole, !isLast, text)
            ? BackupArchive.Damaged(offset + whole.Length, isLast ? "it ends too early" : "something follows its end")
            : BackupArchive.Damaged(
                offset,
                isLast
                    ? "the key is right, but the last encrypted segment was changed, or the file ends too early"
                    : "the key is right, but an encrypted segment was changed, moved or left out"
            );
}
