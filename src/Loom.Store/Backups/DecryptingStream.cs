using System.Buffers;
using Loom.Raft;
using Loom.Store.Snapshots;

namespace Loom.Store.Backups;

/// <summary>
/// Decrypts a backup while it is read, with one segment in memory. It returns no byte of a segment before the segment
/// is authenticated. It reports the end of the stream only after the segment that was written as the last, so a
/// truncated file is an error.
/// </summary>
/// <param name="source">The file, positioned after its head. The caller still owns it.</param>
/// <param name="cipher">The cipher for that head. It is disposed of with this stream.</param>
internal sealed class DecryptingStream(Stream source, SegmentCipher cipher) : AsyncForwardStream
{
    // One byte more than a segment: that byte shows whether another segment follows.
    private readonly byte[] segment = ArrayPool<byte>.Shared.Rent(SegmentCipher.SegmentBytes + 1);
    private readonly byte[] text = ArrayPool<byte>.Shared.Rent(SegmentCipher.SegmentBytes);
    private ReadOnlyMemory<byte> unread;
    private long offset = SegmentCipher.HeadBytes;
    private int ahead;
    private bool hasEnded;
    private bool isDisposed;

    public override bool CanRead => true;

    /// <summary>Reads decrypted bytes into the buffer.</summary>
    /// <exception cref="RaftException">Corruption: the file was changed or truncated.</exception>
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
        if (disposing && !isDisposed)
        {
            isDisposed = true;
            ArrayPool<byte>.Shared.Return(segment);
            ArrayPool<byte>.Shared.Return(text);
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
            throw BackupFormat.Damaged(offset + got, "it ends too early");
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

    /// <summary>
    /// Returns the error for a segment that has failed its authentication. If the segment passes with the opposite
    /// "last" flag, it is intact, and the file ends in the wrong place.
    /// </summary>
    private RaftException Damage(ReadOnlySpan<byte> whole, bool isLast) =>
        cipher.TryDecrypt(whole, !isLast, text)
            ? BackupFormat.Damaged(offset + whole.Length, isLast ? "it ends too early" : "something follows its end")
            : BackupFormat.Damaged(
                offset,
                isLast
                    ? "the key is right, but the last encrypted segment was changed, or the file ends too early"
                    : "the key is right, but an encrypted segment was changed, moved or left out"
            );
}
