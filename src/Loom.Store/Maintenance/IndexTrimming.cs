using Loom.Core.Diagnostics;
using Loom.Store.Apply;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>
/// Frees the memory of compacted versions in the key index, in the background. It starts when a compaction is applied,
/// and continues in small steps until nothing is left.
/// </summary>
internal sealed class IndexTrimming : IAsyncDisposable
{
    /// <summary>The maximum number of keys that one step trims.</summary>
    public const int StepKeys = 1024;

    private readonly LoomStateMachine machine;
    private readonly ILogger log;

    // Never disposed: the applier may signal until the node is closed, which is later.
    private readonly SemaphoreSlim began = new(0, 1);
    private readonly CancellationTokenSource closing = new();
    private readonly Task trimming;

    public IndexTrimming(LoomStateMachine machine, ILogger log)
    {
        this.machine = machine;
        this.log = log;
        machine.Trimming.MayGoOn = Signal;
        trimming = TrimAsync(closing.Token);
    }

    public async ValueTask DisposeAsync()
    {
        await closing.CancelAsync().ConfigureAwait(false);
        await trimming.ConfigureAwait(false);
        closing.Dispose();
    }

    /// <summary>
    /// Wakes the trimming loop. It does no more, because it runs on the applier's thread or on that of a snapshot's
    /// reader. One pending signal is enough, because the loop runs until nothing is left.
    /// </summary>
    private void Signal()
    {
        try
        {
            began.Release();
        }
        catch (SemaphoreFullException) { }
    }

    private async Task TrimAsync(CancellationToken cancellationToken)
    {
        try
        {
            while (true)
            {
                await began.WaitAsync(cancellationToken).ConfigureAwait(false);
                while (!cancellationToken.IsCancellationRequested && machine.Trimming.Step(StepKeys))
                {
                    await Task.Yield();
                }
            }
        }
        catch (OperationCanceledException) { }
        // Catch every error, so that closing still reaches the node. The applier trims too, and will meet the same
        // error.
        catch (Exception exception)
        {
            log.LogCritical(
                StoreEvents.TrimmingFailed,
                exception,
                "Trimming compacted keys failed and has ended on this member: its memory is no longer given back. Restart it: its state is rebuilt from the log."
            );
        }
    }
}
