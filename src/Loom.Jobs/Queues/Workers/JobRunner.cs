using System.Runtime.ExceptionServices;
using DotNext.Threading;

namespace Loom.Jobs;

/// <summary>Runs a handler for each job that a worker claims.</summary>
/// <param name="worker">Claims the jobs.</param>
/// <param name="handler">Does one job.</param>
/// <param name="abandon">The process is about to end: jobs are given back, although their handlers still run.</param>
internal sealed class JobRunner(
    JobWorker worker,
    Func<JobContext, CancellationToken, Task> handler,
    CancellationToken abandon
)
{
    private const long ComplaintMilliseconds = 10_000;

    private readonly WorkerParts parts = worker.Parts;
    private readonly WorkerLoad load = worker.OpenLoad();
    private ExceptionDispatchInfo? failure;
    private long nextComplaint;

    /// <summary>A store that is full or damaged takes writes again when its operator has acted.</summary>
    public static bool CanBeMended(LoomException exception) =>
        exception.Code
            is LoomErrorCode.NoSpace
                or LoomErrorCode.CorruptAlarm
                or LoomErrorCode.TooManyLeases
                or LoomErrorCode.AuthRevisionOld;

    /// <summary>After a stop it claims no more jobs, and cancels the handlers when their time to drain is over.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(stop);
        using CancellationTokenSource drained = CancellationTokenSource.CreateLinkedTokenSource(abandon);
        using CancellationTokenRegistration drain = ending.Token.Register(() =>
            drained.CancelAfter(parts.Options.DrainTimeout)
        );

        // Few claims under way make the entries full.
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

    private async Task RunInLoadAsync(HeldJob job, CancellationTokenSource ending, WorkerStop stages)
    {
        bool isAlone = job.Record.RunsAlone;
        bool isEnding = false;
        job.Progressed = isAlone ? Share : null;
        await GuardAsync(new JobAttempt(job, stages).RunAsync(handler, Returned), ending).ConfigureAwait(false);
        if (isEnding)
        {
            load.LeaveEnded();
        }
        else
        {
            load.Leave(Interlocked.Exchange(ref isAlone, false));
        }

        void Share()
        {
            if (Interlocked.Exchange(ref isAlone, false))
            {
                load.Enter(isAlone: false);
                load.Leave(wasAlone: true);
            }
        }

        // The claim of the next job need not wait a round trip for the end of this one.
        void Returned()
        {
            Share();
            isEnding = true;
            load.BeginEnding();
        }
    }

    /// <summary>The first fault stops the runner, which throws it when all handlers have ended.</summary>
    private async Task GuardAsync(Task work, CancellationTokenSource ending)
    {
        try
        {
            await work.ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested) { }
        // RunAsync throws it.
        catch (Exception exception)
        {
            Interlocked.CompareExchange(ref failure, ExceptionDispatchInfo.Capture(exception), null);
            await ending.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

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
                long now = Environment.TickCount64;
                long due = Volatile.Read(ref nextComplaint);
                if (
                    now >= due
                    && Interlocked.CompareExchange(ref nextComplaint, now + ComplaintMilliseconds, due) == due
                )
                {
                    parts.Log.JobsNotClaimed(parts.Keys.Queue, exception.Message);
                }

                await Task.Delay(IdempotentRetry.AfterRefusal, stop).ConfigureAwait(false);
            }
        }
    }
}

/// <summary>The stages in which a worker stops.</summary>
/// <param name="Begun">It claims no more jobs, and begins no more steps.</param>
/// <param name="Drained">Its handlers have had their time, and their tokens are cancelled.</param>
/// <param name="Abandoned">The process is about to end, and waits for no handler.</param>
internal readonly record struct WorkerStop(
    CancellationToken Begun,
    CancellationToken Drained,
    CancellationToken Abandoned
);
