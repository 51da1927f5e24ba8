using System.Runtime.ExceptionServices;
using DotNext.Threading;

namespace Loom.Store.Jobs;

/// <summary>Runs a handler for each job that a worker claims, and ends the job as the handler ended.</summary>
/// <param name="worker">Claims the jobs.</param>
/// <param name="handler">Does one job.</param>
/// <param name="abandon">The process is about to end: jobs are given back, although their handlers still run.</param>
internal sealed class JobRunner(
    JobWorker worker,
    Func<JobClaim, CancellationToken, Task> handler,
    CancellationToken abandon
)
{
    private static readonly TimeSpan AfterRefusal = TimeSpan.FromSeconds(1);
    private const long ComplaintMilliseconds = 10_000;

    private readonly WorkerParts parts = worker.Parts;
    private readonly WorkerLoad load = worker.OpenLoad();
    private ExceptionDispatchInfo? failure;
    private long nextComplaint;

    /// <summary>After a stop it claims no more jobs, and cancels the handlers when their time to drain is over.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(stop);
        using CancellationTokenSource drained = CancellationTokenSource.CreateLinkedTokenSource(abandon);
        using CancellationTokenRegistration drain = ending.Token.Register(() =>
            drained.CancelAfter(parts.Options.DrainTimeout)
        );
        await Task.WhenAll(
                Enumerable
                    .Range(0, parts.Senders)
                    .Select(_ =>
                        Task.Run(() => GuardAsync(ClaimAllAsync(ending, drained.Token), ending), CancellationToken.None)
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

    /// <summary>A store that is full or damaged takes claims again when its operator has acted.</summary>
    private static bool CanBeMended(LoomException exception) =>
        exception.Code
            is LoomErrorCode.NoSpace
                or LoomErrorCode.CorruptAlarm
                or LoomErrorCode.TooManyLeases
                or LoomErrorCode.AuthRevisionOld;

    private async Task ClaimAllAsync(CancellationTokenSource ending, CancellationToken drained)
    {
        while (true)
        {
            foreach (JobClaim job in await ClaimAsync(ending.Token).ConfigureAwait(false))
            {
                _ = Task.Run(() => RunInLoadAsync(job, ending, drained), CancellationToken.None);
            }
        }
    }

    private async Task RunInLoadAsync(JobClaim job, CancellationTokenSource ending, CancellationToken drained)
    {
        bool isAlone = job.Held.Record.RunsAlone;
        bool isEnding = false;
        await GuardAsync(RunOneAsync(job, Returned, drained, ending.Token), ending).ConfigureAwait(false);
        if (isEnding)
        {
            load.LeaveEnded();
        }
        else
        {
            load.Leave(isAlone);
        }

        // The claim of the next job need not wait a round trip for the completion of this one.
        void Returned()
        {
            if (!isAlone)
            {
                isEnding = true;
                load.BeginEnding();
            }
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
#pragma warning disable CA1031 // RunAsync throws it.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            Interlocked.CompareExchange(ref failure, ExceptionDispatchInfo.Capture(exception), null);
            await ending.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task RunOneAsync(JobClaim job, Action returned, CancellationToken drained, CancellationToken stop)
    {
        using JobAttempt attempt = new(job, parts.Options, drained, abandon);
        await using (job.ConfigureAwait(false))
        {
            stop.ThrowIfCancellationRequested();
            AttemptMeasurement? measurement = AttemptMeasurement.Begin(job.Held);
            Exception? exception = await attempt.RunAsync(handler).ConfigureAwait(false);
            measurement?.HandlerEnded();
            if (exception is null)
            {
                returned();
            }

            await SettleAsync(job, exception, stop).ConfigureAwait(false);
            measurement?.End();
        }

        // A handler that ignores its time limit keeps its place, so that such handlers cannot pile up without a bound.
        await attempt.Handler.WaitAsync(drained).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task<JobClaim[]> ClaimAsync(CancellationToken stop)
    {
        while (true)
        {
            try
            {
                return await worker.ClaimWithAsync(load, stop).ConfigureAwait(false);
            }
            catch (LoomException exception) when (CanBeMended(exception) && !parts.View.HasFailed)
            {
                long now = Environment.TickCount64;
                long due = Volatile.Read(ref nextComplaint);
                if (
                    now >= due
                    && Interlocked.CompareExchange(ref nextComplaint, now + ComplaintMilliseconds, due) == due
                )
                {
                    parts.Log.ClaimRefused(parts.Keys.Queue, exception.Message);
                }

                await Task.Delay(AfterRefusal, stop).ConfigureAwait(false);
            }
        }
    }

    private async Task SettleAsync(JobClaim job, Exception? exception, CancellationToken stop)
    {
        try
        {
            await EndAsync(job, exception, stop).ConfigureAwait(false);
        }
        catch (FenceLostException)
        {
            parts.Log.ClaimLost(job.Id, parts.Keys.Queue);
        }
        catch (Exception refusal)
            when (refusal is LoomException or (InvalidOperationException and not ObjectDisposedException))
        {
            // InvalidOperationException: the handler has not awaited its own call to end the job. The fence decides.
            parts.Log.EndNotSaved(job.Id, parts.Keys.Queue, refusal.Message);

            // Given back, the job is due at once. Without a pause it would run again and again.
            await Task.Delay(AfterRefusal, stop).ConfigureAwait(false);
        }
    }

    /// <summary>A result or steps that no request can hold fail the attempt. Given back, the job would run for ever.</summary>
    private async Task CompleteAsync(JobClaim job, CancellationToken stop)
    {
        try
        {
            await job.CompleteAsync(CancellationToken.None).ConfigureAwait(false);
        }
        catch (LoomException refusal) when (JobBatches.IsTooLarge(refusal))
        {
            await EndAsync(job, refusal, stop).ConfigureAwait(false);
        }
    }

    private async Task EndAsync(JobClaim job, Exception? exception, CancellationToken stop)
    {
        if (job.Held.HasEnded)
        {
            if (exception is not (null or OperationCanceledException))
            {
                parts.Log.FailedAfterEnd(exception, job.Id, parts.Keys.Queue);
            }
        }
        else if (exception is null && !job.Held.TriedToEnd)
        {
            await CompleteAsync(job, stop).ConfigureAwait(false);
        }
        else if (job.Lost.IsCancellationRequested && exception is OperationCanceledException or FenceLostException)
        {
            parts.Log.ClaimLost(job.Id, parts.Keys.Queue);
        }
        else if (stop.IsCancellationRequested)
        {
            // Client libraries wrap a cancellation, and the services of a handler may have stopped first.
            parts.Log.GivenBack(exception is OperationCanceledException ? null : exception, job.Id, parts.Keys.Queue);
        }
        else
        {
            parts.Log.AttemptFailed(exception, job.Held.Record.Attempts, job.Id, parts.Keys.Queue);
            string error = exception?.ToString()
                ?? "The handler returned, but its own call to complete or fail the job had not succeeded.";
            await job.Held.FailAsync(error, exception, retry: true, CancellationToken.None).ConfigureAwait(false);
        }
    }
}
