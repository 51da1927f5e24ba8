using DotNext.Threading;
using Loom.Store.Model;

namespace Loom.Store.Jobs;

/// <summary>Fires the schedules and the timers of a queue. Every worker does, so none has to be started or elected.</summary>
internal sealed class QueueUpkeep(WorkerParts worker)
{
    public static readonly TimeSpan AfterRefusal = TimeSpan.FromSeconds(10);

    /// <summary>How often a worker looks whether the date of the cluster is known. Until then it does nothing (T6).</summary>
    public static readonly TimeSpan DatePause = TimeSpan.FromMilliseconds(250);

    private readonly Scheduler scheduler = new(worker);
    private readonly JobTimers timers = new(worker);
    private DateTimeOffset timersFrom;
    private volatile bool isStalled;

    public IdleWait Wait { get; } = new(worker.View.UpkeepChanged, worker.Store.Time);

    /// <summary>The cluster takes no writes from here, or this has ended.</summary>
    public bool IsStalled => isStalled;

    /// <summary>Ends when it is stopped, or when the view has failed. Never throws.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        try
        {
            while (true)
            {
                AsyncStateTracker.Token seen = worker.View.UpkeepChanged.CurrentState;
                try
                {
                    DateTimeOffset? next = await FireDueAsync(stop).ConfigureAwait(false);
                    isStalled = false;
                    await Wait.UntilAsync(seen, next, stop).ConfigureAwait(false);
                }
                catch (LoomException exception) when (QueueView.IsMendedByReading(exception) && !worker.View.HasFailed)
                {
                    isStalled = true;
                    await Task.Delay(IdempotentRetry.Pause, stop).ConfigureAwait(false);
                }
            }
        }
        catch (Exception exception)
            when (exception is OperationCanceledException or LoomException or ObjectDisposedException)
        {
            // The callers of ClaimAsync learn why.
            isStalled = true;
        }
    }

    private async Task<DateTimeOffset?> FireDueAsync(CancellationToken stop)
    {
        bool isAgreed = StoreTime.IsAgreed(worker.Store.Time);
        DateTimeOffset now = worker.Store.Time.GetUtcNow();
        if (!isAgreed && !worker.View.HasFailed)
        {
            return now + DatePause;
        }

        DateTimeOffset? schedule = await scheduler.FireDueAsync(now, stop).ConfigureAwait(false);
        DateTimeOffset? timer = timersFrom;
        try
        {
            timer = now < timersFrom ? timer : await timers.FireDueAsync(now, stop).ConfigureAwait(false);
        }
        catch (LoomException exception) when (!QueueView.IsMendedByReading(exception))
        {
            worker.Log.TimersRefused(worker.Keys.Queue, exception.Message);
            timer = timersFrom = now + AfterRefusal;
        }

        return schedule is null || timer < schedule ? timer : schedule;
    }
}
