namespace Loom.Orleans;

/// <summary>
/// Waits for the store's quorum at startup, because silos that start together may have to form Loom's cluster first.
/// </summary>
internal static class Quorum
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Returns when the store serves linearizable reads. After the timeout it throws the store's last error.
    /// </summary>
    public static async Task WaitAsync(ILoomStore store, TimeSpan timeout, CancellationToken cancellationToken)
    {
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
}
