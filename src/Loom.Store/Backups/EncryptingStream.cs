using System.Buffers;

namespace Loom.Store.Backups;

/// <summary>
/// Encrypts a backup while it is written, with one segment in memory. The target gets only ciphertext, and the caller
/// still owns it. Call <see cref="CompleteAsync"/> at the end, or the file will count as truncated.
/// </summary>
internal sealed class EncryptingStream : AsyncForwardStream
{
    private readonly Stream target;
    private readonly SegmentCipher cipher;
    private readonly IMemoryOwner<byte> segment = MemoryPool<byte>.Shared.Rent(SegmentCipher.SegmentBytes);
    private ReadOnlyMemory<byte> unsentHead;
    private int filled;

    /// <summary>Creates a stream that encrypts one file.</summary>
    /// <param name="target">Receives the head and the encrypted segments.</param>
    /// <param name="key">The key whose id is in the head.</param>
    /// <param name="head">A head from <see cref="SegmentCipher.NewHead"/>. It must never be used twice, because it
    /// holds the salt and the nonce prefix.</param>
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
            // A full segment is sent only when the next byte arrives, because only that shows that it is not the last.
            if (Room == 0)
            {
                await SendAsync(isLast: false, cancellationToken).ConfigureAwait(false);
            }

            int count = Math.Min(Room, buffer.Length);
            buffer[..count].CopyTo(segment.Memory[filled..]);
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
            segment.Dispose();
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

        Memory<byte> whole = segment.Memory[..(filled + SegmentCipher.TagBytes)];
        cipher.Encrypt(whole.Span, isLast);
        filled = 0;
        await target.WriteAsync(whole, cancellationToken).ConfigureAwait(false);
    }
}
