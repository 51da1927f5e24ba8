using DotNext.Threading;
using Loom.Store.Jobs;
using Loom.Store.Locks;
using Loom.Store.Model;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Store;

/// <summary>
/// Claims jobs of one queue, all under one lease that it renews. It also enqueues the queue's scheduled jobs, and takes
/// over the jobs of workers that died. Disposing of it ends its claims at once. Safe from any thread.
/// </summary>
/// <remarks>It keeps the records of the jobs that are due, or soon will be, in memory, without their payloads.</remarks>
public sealed class JobWorker : IAsyncDisposable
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

    internal JobWorker(ILoomStore store, LoomJobs queue, JobWorkerOptions options)
    {
        Parts = new WorkerParts(
            store,
            queue,
            options,
            new QueueView(store, queue, options.Kinds),
            new WorkerLease(store, options),
            new RunningHooks(HooksAtOnce, HookStopTimeout, stop.Token),
            options.LoggerFactory?.CreateLogger(JobEvents.Category) ?? NullLogger.Instance
        );
        claimer = new Claimer(Parts);
        idle = new IdleWait(Parts.View.JobsChanged, store.Time);
        QueueUpkeep upkeep = new(Parts);
        probe = new WorkerProbe(Parts, upkeep, idle);
        hooks = Parts.Hooks.DrainAsync();
        watched = (store.Time as IBrakedClock)?.Watch(probe);
        background = Task.WhenAll(Parts.View.FollowAsync(stop.Token), upkeep.RunAsync(stop.Token));
    }

    internal WorkerParts Parts { get; }

    /// <summary>
    /// Waits for a job that is due, and claims it: the highest priority first, then the oldest. Workers that compete
    /// may depart from the order of age. It waits through a change of leader and the loss of the quorum.
    /// </summary>
    /// <param name="cancellationToken">Stops the waiting. A claim that is under way is still returned.</param>
    /// <returns>The claim, which the caller must dispose of.</returns>
    /// <exception cref="LoomException">The member has stopped, or the store refuses the claim: NoSpace, PermissionDenied.</exception>
    /// <exception cref="ObjectDisposedException">The worker was disposed of.</exception>
    public async ValueTask<JobClaim> ClaimAsync(CancellationToken cancellationToken = default) =>
        (await ClaimWithAsync(null, cancellationToken).ConfigureAwait(false))[0];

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
    internal WorkerLoad OpenLoad() => probe.Load = new WorkerLoad(Parts.View.JobsChanged, Parts.Options.Concurrency);

    /// <summary>
    /// At least one claim, and only one without a load. With a load, the claims have entered it, and the caller leaves
    /// it when a job has ended.
    /// </summary>
    internal async ValueTask<JobClaim[]> ClaimWithAsync(WorkerLoad? load, CancellationToken token)
    {
        try
        {
            JobClaim[] claims = [];
            while (claims.Length == 0)
            {
                TakenJobs taken = await NextAsync(load, token).ConfigureAwait(false);
                try
                {
                    claims = await TryClaimAsync(taken, token).ConfigureAwait(false);
                }
                finally
                {
                    // A job that must run alone is taken alone.
                    for (int i = claims.Length; i < taken.Jobs.Length; i++)
                    {
                        load?.Leave(taken.Jobs[i].NeedsIdleWorker);
                    }

                    if (Interlocked.Decrement(ref claiming) == 0 && Parts.View.Summary.IsLimited)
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

            // Under a limit of the queue, a second claim would lose to this worker's first.
            bool lacksDate = !StoreTime.IsAgreed(Parts.Store.Time);
            int most =
                lacksDate || (Volatile.Read(ref claiming) > 0 && Parts.View.Summary.IsLimited)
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
            if (taken.Jobs.Length > 0)
            {
                Array.ForEach(taken.Jobs, job => load?.Enter(job.NeedsIdleWorker));
                Interlocked.Increment(ref claiming);
                return taken;
            }

            choice = most > 0 ? 1 : choice;
            await idle.UntilAsync(seen, lacksDate ? now + QueueUpkeep.DatePause : due, token).ConfigureAwait(false);
        }
    }

    private async ValueTask<JobClaim[]> TryClaimAsync(TakenJobs taken, CancellationToken token)
    {
        int count = taken.Jobs.Length;
        try
        {
            JobClaim[] claims = await claimer.TryAsync(taken, token).ConfigureAwait(false);
            choice =
                claims.Length < count ? Math.Min(WidestChoice, 2 * Math.Max(choice, count)) : Math.Max(1, choice - 1);
            return claims;
        }
        catch (LoomException exception) when (count > 1 && JobBatches.IsTooLarge(exception))
        {
            mostInEntry = count / 2;
            Parts.View.Offer(taken.Jobs);
            return [];
        }
        catch (LoomException exception) when (exception.MayRetryIfIdempotent)
        {
            Parts.View.Offer(taken.Jobs);
            await Task.Delay(IdempotentRetry.Pause, token).ConfigureAwait(false);
            return [];
        }
        catch
        {
            Parts.View.Offer(taken.Jobs);
            throw;
        }
    }
}
