namespace Loom.Store.Backups;

/// <summary>
/// Encrypts what is written to it, and holds one segment in memory. The target gets ciphertext only, and stays the
/// caller's. Without <see cref="CompleteAsync"/> the target holds a file that ends too early.
/// </summary>
internal sealed class EncryptingStream : AsyncForwardStream
{
    private readonly Stream target;
    private readonly SegmentCipher cipher;
    private readonly byte[] segment = new byte[SegmentCipher.SegmentBytes];
    private ReadOnlyMemory<byte> unsentHead;
    private int filled;

    /// <param name="target">Gets the head and the segments.</param>
    /// <param name="key">The key that the head names.</param>
    /// <param name="head">From <see cref="SegmentCipher.NewHead"/>. A head must never be used twice.</param>
    public EncryptingStream(Stream target, ReadOnlySpan<byte> key, ReadOnlySpan<byte> head)
    {
        this.target = target;
        unsentHead = head.ToArray();
        cipher = new SegmentCipher(key, head);
    }

    public override bool CanWrite => true;

    private int Room => cipher.NextBytes - SegmentCipher.TagBytes - filled;

    /// <summary>Returns a stream that encrypts with the newest of the keys, or null if there are no keys.</summary>
    public static EncryptingStream? Create(Stream target, LoomBackupKeys? keys) =>
        keys?.Newest is var (id, key) ? new EncryptingStream(target, key, SegmentCipher.NewHead(id)) : null;

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer,
        CancellationToken cancellationToken = default
    )
    {
        while (!buffer.IsEmpty)
        {
            // A full segment waits for the next byte: only that shows that it is not the last.
            if (Room == 0)
            {
                await SendAsync(isLast: false, cancellationToken).ConfigureAwait(false);
            }

            int count = Math.Min(Room, buffer.Length);
            buffer[..count].CopyTo(segment.AsMemory(filled));
            filled += count;
            buffer = buffer[count..];
        }
    }

    /// <summary>Writes the last segment.</summary>
    public Task CompleteAsync(CancellationToken cancellationToken) => SendAsync(isLast: true, cancellationToken);

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            cipher.Dispose();
        }

        base.Dispose(disposing);
    }

    private async Task SendAsync(bool isLast, CancellationToken cancellationToken)
    {
        if (!unsentHead.IsEmpty)
        {
            await target.WriteAsync(unsentHead, cancellationToken).ConfigureAwait(false);
            unsentHead = default;
        }

        Memory<byte> whole = segment.AsMemory(0, filled + SegmentCipher.TagBytes);
        cipher.Encrypt(whole.Span, isLast);
        filled = 0;
        await target.WriteAsync(whole, cancellationToken).ConfigureAwait(false);
    }
}
