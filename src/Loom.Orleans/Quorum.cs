namespace Loom.Orleans;

/// <summary>
/// Waits for the store's quorum at startup, because silos that start together may have to form Loom's cluster first.
/// </summary>
internal static class Quorum
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Returns when the store serves linearizable reads. After the timeout it throws the store's last error. The time
    /// in which a replica of this process loads its data does not count.
    /// </summary>
    public static async Task WaitAsync(ILoomStore store, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (store is ILoomLocalStore)
        {
            await WaitUntilOpenAsync(store, cancellationToken).ConfigureAwait(false);
        }

        long until = Environment.TickCount64 + (long)timeout.TotalMilliseconds;
        while (true)
        {
            try
            {
                await store.ReadBarrierAsync(cancellationToken).ConfigureAwait(false);
                return;
            }
            catch (LoomException exception) when (exception.IsTransient && Environment.TickCount64 < until)
            {
                await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private static async Task WaitUntilOpenAsync(ILoomStore store, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                // An open replica answers this call at once.
                await store.GetInfoAsync(cancellationToken).ConfigureAwait(false);
                return;
            }
            catch (LoomException exception) when (exception.Code == LoomErrorCode.NotInitialized)
            {
                await Task.Delay(Pause, cancellationToken).ConfigureAwait(false);
            }
        }
    }
}
