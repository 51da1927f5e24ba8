using System.Diagnostics.CodeAnalysis;

namespace Loom.Store.Jobs;

/// <summary>Runs the user's hooks beside a worker's claims, so that a slow hook does not delay them.</summary>
/// <param name="most">So many run at once. The start of a further one waits.</param>
/// <param name="stop">The worker is being disposed of.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore holds no handle, and a late hook must find it.")]
internal sealed class RunningHooks(int most, CancellationToken stop)
{
    private readonly SemaphoreSlim free = new(most);

    public bool IsIdle => free.CurrentCount == most;

    /// <summary>The hook must not throw. A token that is cancelled reaches the hook, and does not prevent its call.</summary>
    public async Task StartAsync(Func<CancellationToken, Task> hook, CancellationToken token)
    {
        await free.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        _ = Task.Run(() => RunAsync(hook, token), CancellationToken.None);
    }

    /// <summary>Ends after the stop, when all hooks have ended.</summary>
    public async Task DrainAsync()
    {
        await Task.Delay(Timeout.Infinite, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        for (int i = 0; i < most; i++)
        {
            await free.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        }

        free.Release(most);
    }

    private async Task RunAsync(Func<CancellationToken, Task> hook, CancellationToken token)
    {
        try
        {
            using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(token, stop);
            await hook(ending.Token).ConfigureAwait(false);
        }
        finally
        {
            free.Release();
        }
    }
}
