using DotNext.Threading;
using Loom.Core.Locks;
using Loom.Core.Runtime;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Jobs;

/// <summary>
/// One worker of one queue. It waits for due jobs, and claims them for a <see cref="JobRunner"/>. It is thread-safe.
/// </summary>
/// <remarks>
/// <para>This class wires the parts of a worker together, and runs three of them in the background:</para>
/// <list type="bullet">
/// <item><see cref="QueueWatch"/> keeps the worker's <see cref="QueueView"/> up to date. The view proposes jobs, and
/// <see cref="Claimer"/> tries to win them.</item>
/// <item><see cref="QueueUpkeep"/> fires timers and schedules, and takes jobs over from dead workers.</item>
/// <item><see cref="WorkerLease"/> keeps the key by which other workers know that this one is alive.</item>
/// </list>
/// <para>Disposing of the worker revokes its lease, so other workers take over the jobs that it still holds.</para>
/// </remarks>
internal sealed class JobWorker : IAsyncDisposable
{
    // If all workers took the first job, they would lose nearly all their claims to each other. So after a lost claim,
    // a worker skips a random number of jobs. This is the upper bound of that number.
    private const int MaxChoice = 256;

    private const int HooksAtOnce = 64;
    private static readonly TimeSpan HookStopTimeout = TimeSpan.FromSeconds(10);

    private readonly Claimer claimer;
    private readonly Task background;
    private readonly Task hooks;
    private readonly IdleWait idle;
    private readonly WorkerProbe probe;
    private readonly IDisposable? watched;

    // These are never disposed of, because callers may still be using them, and they hold no handle or timer.
    private readonly AsyncLock turn = AsyncLock.Exclusive();
    private readonly CancellationTokenSource stop = new();

    // Among how many jobs the worker chooses its first, and how many it claims in one transaction. Both adapt to how
    // the last claims went. They are only hints, so threads may race on them.
    private int choice = 1;
    private int maxInEntry = Claimer.MostInEntry;

    // How many transactions of claims are in flight.
    private int claiming;

    public JobWorker(ILoomStore store, JobQueue queue, JobWorkerOptions options)
    {
        ILogger log = options.LoggerFactory?.CreateLogger(JobLog.Category) ?? NullLogger.Instance;
        WorkerLease lease = new(store, queue.Keys, options, () => Parts!.View.HasBusyJobs);
        Parts = new WorkerParts(
            store,
            queue,
            options,
            new QueueView(queue.Keys, lease.WorkerId, options.Kinds),
            lease,
            new RunningHooks(HooksAtOnce, HookStopTimeout, stop.Token),
            log
        );
        claimer = new Claimer(Parts);
        Watch = new QueueWatch(store, queue, Parts.View, log);
        idle = new IdleWait(Parts.View.JobsChanged, store.Time);
        QueueUpkeep upkeep = new(Parts, Watch);
        probe = new WorkerProbe(Parts, Watch, upkeep, idle);
        hooks = Parts.Hooks.DrainAsync();
        watched = (store.Time as IBrakedClock)?.Watch(probe);
        background = Task.WhenAll(Watch.RunAsync(stop.Token), upkeep.RunAsync(stop.Token), lease.KeepAsync(stop.Token));
    }

    public WorkerParts Parts { get; }

    public QueueWatch Watch { get; }

    /// <summary>
    /// Stops the background loops, and revokes the worker's lease. It waits up to 10 seconds for running calls of
    /// <c>OnDead</c>.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        watched?.Dispose();
        await stop.CancelAsync().ConfigureAwait(false);
        await background.ConfigureAwait(false);
        await Parts.Lease.DisposeAsync().ConfigureAwait(false);
        await hooks.ConfigureAwait(false);
    }

    /// <summary>
    /// Creates the counter of the jobs that this worker is running, for its <see cref="JobRunner"/>, and lets a test's
    /// clock see it.
    /// </summary>
    public WorkerLoad OpenLoad() => probe.Load = new WorkerLoad(Parts.View.JobsChanged, Parts.Options.MaxConcurrency);

    /// <summary>
    /// Waits until jobs are due, and claims at least one. It keeps waiting while the cluster has no quorum. The caller
    /// must dispose of each claim.
    /// </summary>
    /// <param name="load">
    /// Limits how many jobs are claimed, and counts the returned ones. If it is null, one job is claimed.
    /// </param>
    /// <param name="token">Cancels the wait.</param>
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
                    load?.Leave(taken.Jobs.Count - claims.Count);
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

    /// <summary>
    /// Waits until the queue has due jobs that this worker has room for, and chooses those to claim. Only one caller at
    /// a time waits for changes of the queue, so that a change wakes one caller and not all.
    /// </summary>
    private async ValueTask<TakenJobs> NextAsync(WorkerLoad? load, CancellationToken token)
    {
        using AsyncLock.Scope held = await turn.AcquireAsync(token).ConfigureAwait(false);
        while (true)
        {
            AsyncStateTracker.Token seen = Parts.View.JobsChanged.CurrentState;
            Watch.ThrowIfFailed();

            // Claim nothing until the cluster's date is known (rule T6). If the queue has a limit, also wait for this
            // worker's claim in flight, because a second one would lose against it.
            bool lacksDate = !StoreTime.IsAgreed(Parts.Store.Time);
            int maxCount =
                lacksDate || (Volatile.Read(ref claiming) > 0 && Parts.View.IsLimited)
                    ? 0
                    : Math.Min(load?.Free ?? 1, maxInEntry);
            DateTimeOffset now = Parts.Store.Time.GetUtcNow();
            TakenJobs taken = Parts.View.Take(now, maxCount, Random.Shared.Next(choice), out DateTimeOffset? due);
            if (taken.Jobs.Count > 0)
            {
                load?.Enter(taken.Jobs.Count);
                Interlocked.Increment(ref claiming);
                return taken;
            }

            if (maxCount > 0)
            {
                choice = 1;
            }

            await idle.UntilAsync(seen, lacksDate ? now + QueueUpkeep.DatePause : due, token).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Tries to claim the chosen jobs in the store, and returns those that this worker has won. The result decides how
    /// many jobs it tries next, and from how many it chooses. After an error that a later or a smaller claim may avoid,
    /// it returns no jobs.
    /// </summary>
    private async ValueTask<List<HeldJob>> TryClaimAsync(TakenJobs taken, CancellationToken token)
    {
        int count = taken.Jobs.Count;
        try
        {
            List<HeldJob> claims = await claimer.TryAsync(taken, token).ConfigureAwait(false);
            choice = claims.Count < count ? Math.Min(MaxChoice, 2 * Math.Max(choice, count)) : Math.Max(1, choice - 1);
            maxInEntry = Math.Min(Claimer.MostInEntry, maxInEntry + 1);
            return claims;
        }
        catch (LoomException exception) when (count > 1 && (SharedEntries.IsTooLarge(exception) || IsDenied(exception)))
        {
            maxInEntry = count / 2;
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

        // The claim of a child reads keys in the queues of its ancestors. This worker's user may lack that
        // permission, while the user of another worker has it.
        bool IsDenied(LoomException exception) =>
            exception.Code == LoomErrorCode.PermissionDenied
            && taken.Jobs.Exists(one => one.Job.Record.ParentData is not null);
    }
}
