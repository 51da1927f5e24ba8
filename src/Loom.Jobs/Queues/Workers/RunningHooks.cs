using System.Diagnostics.CodeAnalysis;

namespace Loom.Jobs;

/// <summary>Runs the user's hooks beside a worker's claims, so that a slow hook does not delay them.</summary>
/// <param name="most">So many run at once. The start of a further one waits.</param>
/// <param name="stopTimeout">Behind the stop, the worker waits so long for hooks that ignore their token.</param>
/// <param name="stop">The worker is being disposed of.</param>
[SuppressMessage("Design", "CA1001", Justification = "The fields hold no handle, and a late hook must find them.")]
internal sealed class RunningHooks(int most, TimeSpan stopTimeout, CancellationToken stop)
{
    private readonly SemaphoreSlim free = new(most);
    private readonly CancellationTokenSource abandoned = new();

    public bool IsIdle => free.CurrentCount == most;

    /// <summary>The hook must not throw. A token that is cancelled reaches the hook, and does not prevent its call.</summary>
    public async Task StartAsync(Func<CancellationToken, Task> hook, CancellationToken token)
    {
        if (await TryEnterAsync().ConfigureAwait(false))
        {
            _ = Task.Run(() => RunAsync(hook, token), CancellationToken.None);
        }
    }

    /// <summary>Ends after the stop, when all hooks have ended or the timeout is over.</summary>
    public async Task DrainAsync()
    {
        await Task.Delay(Timeout.Infinite, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        abandoned.CancelAfter(stopTimeout);
        int taken = 0;
        while (taken < most && await TryEnterAsync().ConfigureAwait(false))
        {
            taken++;
        }

        _ = taken > 0 ? free.Release(taken) : 0;
    }

    private async Task<bool> TryEnterAsync()
    {
        Task entering = free.Wait(0, CancellationToken.None) ? Task.CompletedTask : free.WaitAsync(abandoned.Token);
        await entering.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return entering.IsCompletedSuccessfully;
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
