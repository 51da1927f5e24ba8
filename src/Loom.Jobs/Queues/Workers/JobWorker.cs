using DotNext.Threading;
using Loom.Store.Locks;
using Loom.Store.Model;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Jobs;

/// <summary>
/// Claims jobs of one queue for a <see cref="JobRunner"/>. It also does the queue's upkeep. Disposing of it ends its
/// lease, so other workers take over what it still holds. Safe from any thread.
/// </summary>
internal sealed class JobWorker : IAsyncDisposable
{
    // Workers that all take the first job lose most of their claims to each other. After a lost one, a worker chooses
    // among so many at most.
    private const int WidestChoice = 256;

    private const int HooksAtOnce = 64;
    private static readonly TimeSpan HookStopTimeout = TimeSpan.FromSeconds(10);

    private readonly Claimer claimer;
    private readonly Task background;
    private readonly Task hooks;
    private readonly IdleWait idle;
    private readonly WorkerProbe probe;
    private readonly IDisposable? watched;

    // Never disposed of: they hold no handle or timer, and callers may still be leaving them.
    private readonly AsyncLock turn = AsyncLock.Exclusive();
    private readonly CancellationTokenSource stop = new();

    // Hints only, so threads may race on them.
    private int choice = 1;
    private int mostInEntry = Claimer.MostInEntry;

    // Claims under way.
    private int claiming;

    public JobWorker(ILoomStore store, JobQueue queue, JobWorkerOptions options)
    {
        WorkerLease lease = new(store, queue.Keys, options);
        Parts = new WorkerParts(
            store,
            queue,
            options,
            new QueueView(queue.Keys, lease.WorkerId, options.Kinds),
            lease,
            new RunningHooks(HooksAtOnce, HookStopTimeout, stop.Token),
            options.LoggerFactory?.CreateLogger(JobLog.Category) ?? NullLogger.Instance
        );
        (claimer, Watch) = (new Claimer(Parts), new QueueWatch(store, queue, Parts.View));
        idle = new IdleWait(Parts.View.JobsChanged, store.Time);
        QueueUpkeep upkeep = new(Parts, Watch);
        probe = new WorkerProbe(Parts, Watch, upkeep, idle);
        hooks = Parts.Hooks.DrainAsync();
        watched = (store.Time as IBrakedClock)?.Watch(probe);
        background = Task.WhenAll(Watch.RunAsync(stop.Token), upkeep.RunAsync(stop.Token), lease.KeepAsync(stop.Token));
    }

    public WorkerParts Parts { get; }

    public QueueWatch Watch { get; }

    /// <summary>Stops claiming, and gives the worker's lease back. It waits 10 s at most for calls of <c>OnDead</c>.</summary>
    public async ValueTask DisposeAsync()
    {
        watched?.Dispose();
        await stop.CancelAsync().ConfigureAwait(false);
        await background.ConfigureAwait(false);
        await Parts.Lease.DisposeAsync().ConfigureAwait(false);
        await hooks.ConfigureAwait(false);
    }

    /// <summary>The load of the runner that uses this worker.</summary>
    public WorkerLoad OpenLoad() => probe.Load = new WorkerLoad(Parts.View.JobsChanged, Parts.Options.MaxConcurrency);

    /// <summary>
    /// Waits for jobs that are due, also through the loss of the quorum, and claims at least one. The caller disposes of
    /// each. With a load, the claims have entered it. Without one, there is only one.
    /// </summary>
    public async ValueTask<List<HeldJob>> ClaimAsync(WorkerLoad? load, CancellationToken token)
    {
        try
        {
            List<HeldJob> claims = [];
            while (claims.Count == 0)
            {
                TakenJobs taken = await NextAsync(load, token).ConfigureAwait(false);
                try
                {
                    claims = await TryClaimAsync(taken, token).ConfigureAwait(false);
                }
                finally
                {
                    // A job that must run alone is taken alone.
                    for (int i = claims.Count; i < taken.Jobs.Count; i++)
                    {
                        load?.Leave(taken.Jobs[i].Job.Record.RunsAlone);
                    }

                    if (Interlocked.Decrement(ref claiming) == 0 && Parts.View.IsLimited)
                    {
                        Parts.View.JobsChanged.TryAdvance();
                    }
                }
            }

            return claims;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested && !token.IsCancellationRequested)
        {
            throw new ObjectDisposedException(nameof(JobWorker));
        }
    }

    /// <summary>One caller at a time waits for the view, so that a change wakes one and not all.</summary>
    private async ValueTask<TakenJobs> NextAsync(WorkerLoad? load, CancellationToken token)
    {
        using AsyncLock.Scope held = await turn.AcquireAsync(token).ConfigureAwait(false);
        while (true)
        {
            AsyncStateTracker.Token seen = Parts.View.JobsChanged.CurrentState;
            Watch.ThrowIfFailed();

            // Under a limit of the queue, a second claim would lose to this worker's first.
            bool lacksDate = !StoreTime.IsAgreed(Parts.Store.Time);
            int most =
                lacksDate || (Volatile.Read(ref claiming) > 0 && Parts.View.IsLimited)
                    ? 0
                    : Math.Min(load?.Free ?? 1, mostInEntry);
            DateTimeOffset now = Parts.Store.Time.GetUtcNow();
            TakenJobs taken = Parts.View.Take(
                now,
                most,
                Random.Shared.Next(choice),
                load?.IsIdle ?? true,
                out DateTimeOffset? due
            );
            if (taken.Jobs.Count > 0)
            {
                taken.Jobs.ForEach(one => load?.Enter(one.Job.Record.RunsAlone));
                Interlocked.Increment(ref claiming);
                return taken;
            }

            choice = most > 0 ? 1 : choice;
            await idle.UntilAsync(seen, lacksDate ? now + QueueUpkeep.DatePause : due, token).ConfigureAwait(false);
        }
    }

    private async ValueTask<List<HeldJob>> TryClaimAsync(TakenJobs taken, CancellationToken token)
    {
        int count = taken.Jobs.Count;
        try
        {
            List<HeldJob> claims = await claimer.TryAsync(taken, token).ConfigureAwait(false);
            choice =
                claims.Count < count ? Math.Min(WidestChoice, 2 * Math.Max(choice, count)) : Math.Max(1, choice - 1);
            mostInEntry = Math.Min(Claimer.MostInEntry, mostInEntry + 1);
            return claims;
        }
        catch (LoomException exception) when (count > 1 && (SharedEntries.IsTooLarge(exception) || IsDenied(exception)))
        {
            mostInEntry = count / 2;
            return [];
        }
        catch (LoomException exception) when (IsDenied(exception))
        {
            StoredJob child = taken.Jobs[0].Job;
            Parts.Log.JobParked(child.Id, Parts.Keys.Queue, exception.Message);
            Parts.View.Refuse(child);
            return [];
        }
        catch (LoomException exception)
            when (exception.MayRetryIfIdempotent || exception.Code == LoomErrorCode.LeaseNotFound)
        {
            await Task.Delay(IdempotentRetry.Pause, token).ConfigureAwait(false);
            return [];
        }

        // The claim of a child reads keys in the queue of its topmost job. Another worker's user may have that right.
        bool IsDenied(LoomException exception) =>
            exception.Code == LoomErrorCode.PermissionDenied
            && taken.Jobs.Exists(one => one.Job.Record.StopKeys is not null);
    }
}
