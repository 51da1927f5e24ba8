using System.Diagnostics.CodeAnalysis;

namespace Loom.Jobs;

/// <summary>
/// Runs the application's hooks, such as <c>OnDead</c>, in the background, so that a slow hook does not delay the
/// worker.
/// </summary>
/// <param name="most">How many hooks may run at once. The start of a further one waits.</param>
/// <param name="stopTimeout">How long a stopping worker waits for hooks that ignore their token.</param>
/// <param name="stop">Cancelled when the worker is disposed of.</param>
[SuppressMessage("Design", "CA1001", Justification = "The fields hold no handle, and a late hook must find them.")]
internal sealed class RunningHooks(int most, TimeSpan stopTimeout, CancellationToken stop)
{
    private readonly SemaphoreSlim free = new(most);
    private readonly CancellationTokenSource abandoned = new();

    public bool IsIdle => free.CurrentCount == most;

    /// <summary>
    /// Waits until fewer than the maximum of the application's hooks are running, and starts this one without waiting
    /// for its end. The hook must not throw. If <paramref name="token"/> is cancelled, the hook is still called, with a
    /// cancelled token.
    /// </summary>
    public async Task StartAsync(Func<CancellationToken, Task> hook, CancellationToken token)
    {
        if (await TryEnterAsync().ConfigureAwait(false))
        {
            _ = Task.Run(() => RunAsync(hook, token), CancellationToken.None);
        }
    }

    /// <summary>
    /// Waits for the stop of the worker, and then until the application's running hooks, such as <c>OnDead</c>, have
    /// ended or their timeout is over.
    /// </summary>
    public async Task DrainAsync()
    {
        await Task.Delay(Timeout.Infinite, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        abandoned.CancelAfter(stopTimeout);
        int taken = 0;
        while (taken < most && await TryEnterAsync().ConfigureAwait(false))
        {
            taken++;
        }

        if (taken > 0)
        {
            free.Release(taken);
        }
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
