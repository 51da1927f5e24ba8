using System.Runtime.ExceptionServices;
using DotNext.Threading;
using Loom.Platform;

namespace Loom.Jobs;

/// <summary>
/// The main loop of a worker. It claims jobs while the worker has room for them, and runs a <see cref="JobAttempt"/>
/// for each on the thread pool.
/// </summary>
/// <remarks>
/// It stops in the stages of <see cref="WorkerStop"/>, and returns only when all its attempts have ended.
/// </remarks>
/// <param name="worker">Claims the jobs.</param>
/// <param name="handler">The application's code for one job.</param>
/// <param name="abandon">
/// Cancelled when the process is about to exit. Jobs then go back to the queue, although their handlers still run.
/// </param>
internal sealed class JobRunner(
    JobWorker worker,
    Func<JobContext, CancellationToken, Task> handler,
    CancellationToken abandon
)
{
    private readonly WorkerParts parts = worker.Parts;
    private readonly WorkerLoad load = worker.OpenLoad();
    private readonly LogThrottle refusals = LogThrottle.EveryTenSeconds();
    private ExceptionDispatchInfo? failure;

    /// <summary>
    /// Returns whether an error goes away when an operator acts, as for a store that is full or damaged. A worker then
    /// waits and retries.
    /// </summary>
    public static bool CanBeMended(LoomException exception) =>
        exception.Code
            is LoomErrorCode.NoSpace
                or LoomErrorCode.BacklogFull
                or LoomErrorCode.CorruptAlarm
                or LoomErrorCode.TooManyLeases
                or LoomErrorCode.AuthRevisionOld;

    /// <summary>
    /// Claims and runs jobs until <paramref name="stop"/> is cancelled. It then claims no more, cancels the handlers
    /// after the drain timeout, and returns when they have ended.
    /// </summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(stop);
        using CancellationTokenSource drained = CancellationTokenSource.CreateLinkedTokenSource(abandon);
        using CancellationTokenRegistration drain = ending.Token.Register(() =>
            drained.CancelAfter(parts.Options.DrainTimeout)
        );

        using CancellationTokenRegistration wake = stop.Register(() => (parts.Store.Time as IWorkerFaults)?.EndPause());

        // With few claiming loops, each transaction claims many jobs.
        int senders = 2 + (parts.Options.MaxConcurrency / Claimer.MostInEntry);
        WorkerStop stages = new(ending.Token, drained.Token, abandon);
        await Task.WhenAll(
                Enumerable
                    .Range(0, senders)
                    .Select(_ =>
                        Task.Run(() => GuardAsync(ClaimAllAsync(ending, stages), ending), CancellationToken.None)
                    )
            )
            .ConfigureAwait(false);
        AsyncStateTracker changes = parts.View.JobsChanged;
        for (AsyncStateTracker.Token seen = changes.CurrentState; !load.IsIdle; seen = changes.CurrentState)
        {
            await changes.WaitNextAsync(seen, CancellationToken.None).ConfigureAwait(false);
        }

        failure?.Throw();
    }

    private async Task ClaimAllAsync(CancellationTokenSource ending, WorkerStop stages)
    {
        while (true)
        {
            foreach (HeldJob job in await ClaimAsync(ending.Token).ConfigureAwait(false))
            {
                _ = Task.Run(() => RunInLoadAsync(job, ending, stages), CancellationToken.None);
            }
        }
    }

    /// <summary>
    /// Runs one attempt of a job, and keeps the worker's count of running jobs (<see cref="WorkerLoad"/>) up to date.
    /// </summary>
    private async Task RunInLoadAsync(HeldJob job, CancellationTokenSource ending, WorkerStop stages)
    {
        bool isEnding = false;
        job.Load = load;
        await GuardAsync(new JobAttempt(job, stages).RunAsync(handler, Returned), ending).ConfigureAwait(false);
        if (isEnding)
        {
            load.LeaveEnded();
        }
        else
        {
            load.Leave(1);
        }

        // The job frees its place before its end is written, so that the next claim need not wait for that round trip.
        void Returned()
        {
            isEnding = true;
            load.BeginEnding();
        }
    }

    /// <summary>
    /// Awaits one of the worker's loops or the attempt of a job. The first exception cancels <paramref name="ending"/>,
    /// which stops the worker, and is rethrown when all handlers have ended.
    /// </summary>
    private async Task GuardAsync(Task work, CancellationTokenSource ending)
    {
        try
        {
            await work.ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested) { }
        // RunAsync rethrows this exception.
        catch (Exception exception)
        {
            Interlocked.CompareExchange(ref failure, ExceptionDispatchInfo.Capture(exception), null);
            await ending.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// Claims the next jobs. While the store refuses claims until an operator acts, it retries each second, and logs at
    /// most once in 10 seconds.
    /// </summary>
    private async Task<List<HeldJob>> ClaimAsync(CancellationToken stop)
    {
        while (true)
        {
            try
            {
                return await worker.ClaimAsync(load, stop).ConfigureAwait(false);
            }
            catch (LoomException exception) when (CanBeMended(exception) && !worker.Watch.HasFailed)
            {
                if (refusals.TryTake())
                {
                    parts.Log.JobsNotClaimed(parts.Keys.Queue, exception.Message);
                }

                await Task.Delay(IdempotentRetry.AfterRefusal, stop).ConfigureAwait(false);
            }
        }
    }
}

/// <summary>The three stages in which a worker stops. Each token is cancelled when its stage starts.</summary>
/// <param name="Begun">The worker claims no more jobs, and starts no more steps.</param>
/// <param name="Drained">The drain timeout is over, so the tokens of the handlers are cancelled.</param>
/// <param name="Abandoned">The process is about to exit, so the worker no longer waits for its handlers.</param>
internal readonly record struct WorkerStop(
    CancellationToken Begun,
    CancellationToken Drained,
    CancellationToken Abandoned
);
