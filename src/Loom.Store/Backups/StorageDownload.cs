namespace Loom.Store.Backups;

/// <summary>
/// Reads the stream that a storage has opened, one buffer at a time, each as a <see cref="StorageCall"/>. An abandoned
/// read may still write, so the storage's stream never gets the caller's memory.
/// </summary>
internal sealed class StorageDownload(Stream source, string name, TimeSpan timeout, int bufferBytes)
    : AsyncForwardStream
{
    private readonly byte[] received = new byte[bufferBytes];
    private ReadOnlyMemory<byte> unread;
    private bool hasEnded;

    public override bool CanRead => true;

    /// <summary>How many bytes have arrived. At the end of the stream, this is the length of the file.</summary>
    public long ReceivedBytes { get; private set; }

    /// <summary>
    /// Returns the next bytes without consuming them. The first call returns a full buffer, or the whole file.
    /// </summary>
    public async ValueTask<ReadOnlyMemory<byte>> PeekAsync(CancellationToken cancellationToken)
    {
        if (unread.IsEmpty && !hasEnded)
        {
            cancellationToken.ThrowIfCancellationRequested();
            StorageCall call = new($"read {name}", timeout, FillAsync);
            await call.WaitAsync(cancellationToken).ConfigureAwait(false);
        }

        return unread;
    }

    /// <summary>Consumes bytes that <see cref="PeekAsync"/> has returned.</summary>
    public void Skip(int count) => unread = unread[count..];

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        ReadOnlyMemory<byte> next = await PeekAsync(cancellationToken).ConfigureAwait(false);
        int count = Math.Min(next.Length, buffer.Length);
        next[..count].CopyTo(buffer);
        Skip(count);
        return count;
    }

    /// <summary>
    /// Closes the storage's stream. It ignores a failure or a hang, because neither changes what was read.
    /// </summary>
    public override async ValueTask DisposeAsync()
    {
        StorageCall call = new($"close {name}", StorageCall.CleanupTimeout, _ => source.DisposeAsync().AsTask());
        await call.WaitAsync(CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await base.DisposeAsync().ConfigureAwait(false);
    }

    private async Task FillAsync(CancellationToken cancellationToken)
    {
        int count = await source
            .ReadAtLeastAsync(received, received.Length, throwOnEndOfStream: false, cancellationToken)
            .ConfigureAwait(false);
        unread = received.AsMemory(0, count);
        hasEnded = count < received.Length;
        ReceivedBytes += count;
    }
}
