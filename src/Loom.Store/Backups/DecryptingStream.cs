using Loom.Raft;
using Loom.Store.Snapshots;

namespace Loom.Store.Backups;

/// <summary>
/// Reads an encrypted backup, and holds one segment in memory. It gives out no byte of a segment before the segment has
/// passed its check. It ends only behind the segment that was written as the last.
/// </summary>
/// <param name="source">Stands behind the head. It stays the caller's.</param>
/// <param name="cipher">Of that head. It is disposed of with this stream.</param>
internal sealed class DecryptingStream(Stream source, SegmentCipher cipher) : AsyncForwardStream
{
    // One byte more than a segment: that byte shows whether another segment follows.
    private readonly byte[] segment = new byte[SegmentCipher.SegmentBytes + 1];
    private readonly byte[] text = new byte[SegmentCipher.SegmentBytes];
    private ReadOnlyMemory<byte> unread;
    private long offset = SegmentCipher.HeadBytes;
    private int ahead;
    private bool hasEnded;

    public override bool CanRead => true;

    /// <exception cref="RaftException">Corruption: the file was changed or cut.</exception>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (unread.IsEmpty && !hasEnded)
        {
            Memory<byte> rest = segment.AsMemory(ahead..(cipher.NextBytes + 1));
            int read = await source
                .ReadAtLeastAsync(rest, rest.Length, throwOnEndOfStream: false, cancellationToken)
                .ConfigureAwait(false);
            Decrypt(ahead + read);
        }

        int count = Math.Min(unread.Length, buffer.Length);
        unread[..count].CopyTo(buffer);
        unread = unread[count..];
        return count;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            cipher.Dispose();
        }

        base.Dispose(disposing);
    }

    private void Decrypt(int got)
    {
        int full = cipher.NextBytes;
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
        segment[0] = segment[full];
        ahead = 1;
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
