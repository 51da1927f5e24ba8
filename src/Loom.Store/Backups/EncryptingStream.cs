using Loom.Raft.Platform;

namespace Loom.Store.Backups;

/// <summary>
/// Encrypts what is written to it, and holds one segment in memory. The target gets ciphertext only, and stays the
/// caller's. Without <see cref="Complete"/> the target holds a file that ends too early.
/// </summary>
internal sealed class EncryptingStream : ForwardOnlyStream
{
    private readonly Stream target;
    private readonly SegmentCipher cipher;
    private readonly byte[] segment = new byte[SegmentCipher.SegmentBytes];
    private int filled;

    /// <param name="target">Gets the head at once.</param>
    /// <param name="key">The key that the head names.</param>
    /// <param name="head">From <see cref="SegmentCipher.NewHead"/>. A head must never be used twice.</param>
    public EncryptingStream(Stream target, ReadOnlySpan<byte> key, ReadOnlySpan<byte> head)
    {
        this.target = target;
        target.Write(head);
        cipher = new SegmentCipher(key, head);
    }

    public override bool CanWrite => true;

    private int Room => cipher.NextBytes - SegmentCipher.TagBytes - filled;

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            // A full segment waits for the next byte: only that shows that it is not the last.
            if (Room == 0)
            {
                Send(isLast: false);
            }

            int count = Math.Min(Room, buffer.Length);
            buffer[..count].CopyTo(segment.AsSpan(filled));
            filled += count;
            buffer = buffer[count..];
        }
    }

    /// <summary>Writes the last segment.</summary>
    public void Complete() => Send(isLast: true);

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            cipher.Dispose();
        }

        base.Dispose(disposing);
    }

    private void Send(bool isLast)
    {
        Span<byte> whole = segment.AsSpan(0, filled + SegmentCipher.TagBytes);
        cipher.Encrypt(whole, isLast);
        filled = 0;
        target.Write(whole);
    }
}
