using DotNext.Threading;
using Loom.Store.Jobs;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Store;

/// <summary>
/// Claims jobs of one queue, all under one lease that it renews. It also enqueues the queue's scheduled jobs, and takes
/// over the jobs of workers that died. Disposing of it ends its claims at once. Safe from any thread.
/// </summary>
/// <remarks>It keeps the records of the queue's open jobs in memory, without their payloads.</remarks>
public sealed class JobWorker : IAsyncDisposable
{
    // Workers that all take the first job lose most of their claims to each other. After a lost one, a worker chooses
    // among so many at most.
    private const int WidestChoice = 256;

    private readonly Claimer claimer;
    private readonly Task background;

    // Never disposed of: they hold no handle or timer, and callers may still be leaving them.
    private readonly AsyncLock turn = AsyncLock.Exclusive();
    private readonly CancellationTokenSource stop = new();

    // A hint only, so threads may race on it.
    private int choice = 1;

    internal JobWorker(ILoomStore store, LoomJobs queue, JobWorkerOptions options)
    {
        Parts = new WorkerParts(
            store,
            queue.Keys,
            options,
            new QueueView(store, queue),
            new WorkerLease(store, options),
            options.LoggerFactory?.CreateLogger(JobEvents.Category) ?? NullLogger.Instance
        );
        claimer = new Claimer(Parts);
        background = Task.WhenAll(Parts.View.FollowAsync(stop.Token), new Scheduler(Parts).RunAsync(stop.Token));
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
    public ValueTask<JobClaim> ClaimAsync(CancellationToken cancellationToken = default) =>
        ClaimWithAsync(null, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync().ConfigureAwait(false);
        await background.ConfigureAwait(false);
        await Parts.Lease.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>With a load, the claim has entered it, and the caller leaves it when the job has ended.</summary>
    internal async ValueTask<JobClaim> ClaimWithAsync(WorkerLoad? load, CancellationToken token)
    {
        try
        {
            JobClaim? claim = null;
            while (claim is null)
            {
                OpenJob job = await NextAsync(load, token).ConfigureAwait(false);
                try
                {
                    claim = await TryClaimAsync(job, token).ConfigureAwait(false);
                }
                finally
                {
                    if (claim is null)
                    {
                        load?.Leave(job.NeedsIdleWorker);
                    }
                }
            }

            return claim;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested && !token.IsCancellationRequested)
        {
            throw new ObjectDisposedException(nameof(JobWorker));
        }
    }

    /// <summary>One caller at a time waits for the view, so that a change wakes one and not all.</summary>
    private async ValueTask<OpenJob> NextAsync(WorkerLoad? load, CancellationToken token)
    {
        TimeProvider time = Parts.Store.Time;
        using AsyncLock.Scope held = await turn.AcquireAsync(token).ConfigureAwait(false);
        while (true)
        {
            AsyncStateTracker.Token seen = Parts.View.JobsChanged.CurrentState;
            DateTimeOffset? due = null;
            if (
                load is not { RunsOneAlone: true }
                && Parts.View.Take(time.GetUtcNow(), Random.Shared.Next(choice), load?.IsIdle ?? true, out due)
                    is { } job
            )
            {
                load?.Enter(job.NeedsIdleWorker);
                return job;
            }

            choice = 1;
            await Parts.View.JobsChanged.WaitUntilAsync(seen, due, time, token).ConfigureAwait(false);
        }
    }

    private async ValueTask<JobClaim?> TryClaimAsync(OpenJob job, CancellationToken token)
    {
        try
        {
            JobClaim? claim = await claimer.TryAsync(job, token).ConfigureAwait(false);
            choice = claim is null ? Math.Min(WidestChoice, choice * 2) : Math.Max(1, choice - 1);
            return claim;
        }
        catch (LoomException exception) when (exception.MayRetryIfIdempotent)
        {
            Parts.View.Offer(job);
            await Task.Delay(IdempotentRetry.Pause, token).ConfigureAwait(false);
            return null;
        }
        catch
        {
            Parts.View.Offer(job);
            throw;
        }
    }
}
