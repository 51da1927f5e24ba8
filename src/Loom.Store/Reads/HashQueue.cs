using Loom.Core.Model;
using Loom.Store.Model;

namespace Loom.Store.Reads;

/// <summary>
/// Computes hashes of the history (etcd's HashKV) one after another. Each reads every record and holds the keys of all
/// of them, so two at once would double that cost for nothing.
/// </summary>
/// <remarks>
/// Hashes run on the thread pool, so that no caller's thread is blocked for seconds. Once <see cref="MaxWaiting"/>
/// callers are waiting, further ones are refused.
/// </remarks>
internal sealed class HashQueue(LocalReads reads) : IAsyncDisposable
{
    public const int MaxWaiting = 64;

    /// <summary>How long closing waits for a running hash.</summary>
    public static readonly TimeSpan CloseLimit = TimeSpan.FromMilliseconds(500);

    // Neither is ever disposed of. Their wait handles are never used, and a late caller must get the error of a closed
    // store, and not an ObjectDisposedException.
    private readonly SemaphoreSlim turn = new(1, 1);
    private readonly CancellationTokenSource closing = new();
    private int callers;

    public async Task<HashResult> RunAsync(long revision, CancellationToken cancellationToken)
    {
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(
            cancellationToken,
            closing.Token
        );
        try
        {
            if (Interlocked.Increment(ref callers) > MaxWaiting + 1)
            {
                throw NodeErrors.TooManyHashes(MaxWaiting);
            }

            await turn.WaitAsync(ending.Token).ConfigureAwait(false);
            try
            {
                return await Task.Run(() => reads.Hash(revision, ending.Token), ending.Token).ConfigureAwait(false);
            }
            finally
            {
                turn.Release();
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw Refusals.Closed();
        }
        finally
        {
            Interlocked.Decrement(ref callers);
        }
    }

    /// <summary>
    /// Cancels the running hash and all waiting ones. It keeps the semaphore, so that no hash reads a record
    /// afterwards. If the disk holds up a read, closing does not wait beyond <see cref="CloseLimit"/>, because the
    /// record store counts its readers itself.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        await closing.CancelAsync().ConfigureAwait(false);
        await turn.WaitAsync(CloseLimit).ConfigureAwait(false);
    }
}
