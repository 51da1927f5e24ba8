using System.Diagnostics;
using Loom.Core.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Jobs;

/// <summary>
/// Runs the handler of a claimed job once, with its time limit and its span in the trace of the enqueue. It then ends
/// the claim according to how the handler has ended.
/// </summary>
/// <remarks>
/// <para>A handler can end in many ways, and only some are the job's fault. <see cref="EndOf"/> decides: a return
/// completes the job, and an exception fails the attempt. But a bug in a workflow or unreadable data parks the job, and
/// an exception after a stop of the worker or of the job uses no attempt.</para>
/// <para>The claim lasts until the handler has returned, even after a cancel or the time limit. So the job keeps its
/// place in each limit, and never runs beside its own next attempt (rule J3). Only a process that is about to exit
/// abandons a handler.</para>
/// </remarks>
internal sealed class JobAttempt(HeldJob held, WorkerStop stop)
{
    private readonly JobContext job = new(held, stop.Begun);
    private readonly TimeSpan? limit = held.Record.Timeout ?? held.Worker.Options.Timeout;
    private volatile bool isOverTime;
    private bool isLoaded;

    private ILogger Log => held.Worker.Log;

    private bool IsAtMostOnce => held.Record.MaxAttempts == 1;

    private CancellationToken Token => IsAtMostOnce ? held.AtMostOnceToken : held.Token;

    /// <summary>Runs a job's handler, stores the outcome, and gives up the worker's claim on the job.</summary>
    /// <param name="handler">The application's code for the job.</param>
    /// <param name="returned">Called when the handler has returned or thrown, before the claim ends.</param>
    public async Task RunAsync(Func<JobContext, CancellationToken, Task> handler, Action returned)
    {
        await using (held.ConfigureAwait(false))
        {
            stop.Begun.ThrowIfCancellationRequested();
            held.WorkerStop = stop.Begun;
            if (held.Record is { EndsAs: not null, HasSteps: false })
            {
                // The job was stopped before it started, and has nothing to undo. Returning it to the queue ends it.
                returned();
                await EndAsync(RunEnd.GivenBack).ConfigureAwait(false);
                return;
            }

            if (held.Waited is { InDoubt: JobRecord.Handler, Verdict: JobVerdict.Confirm } confirmed)
            {
                returned();
                await EndAsync(job.Completion(confirmed.Result)).ConfigureAwait(false);
                return;
            }

            JobMetrics? metrics = JobMetrics.Of(held.Store) is { IsEnabled: true } wanted ? wanted : null;
            metrics?.Began(held);
            long began = Stopwatch.GetTimestamp();
            Exception? exception = await CatchAsync(handler).ConfigureAwait(false);
            TimeSpan ran = Stopwatch.GetElapsedTime(began);
            returned();
            await SettleAsync(exception).ConfigureAwait(false);
            metrics?.Ended(held, ran);
        }
    }

    /// <summary>
    /// Loads the job's data and runs the handler. Returns the exception that either has thrown, or null.
    /// </summary>
    private async Task<Exception?> CatchAsync(Func<JobContext, CancellationToken, Task> handler)
    {
        using Activity? span = StartSpan();
        using CancellationTokenRegistration drain = stop.Drained.UnsafeRegister(
            static own => ((HeldJob)own!).Cancel(TimeSpan.Zero),
            held
        );

        // Set the timer first, because a test may move its clock as soon as the handler has started.
        using ITimer? timer = limit is { } time
            ? held.Store.Time.CreateTimer(_ => NoteOverTime(), null, time, Timeout.InfiniteTimeSpan)
            : null;
        try
        {
            await job.LoadAsync().ConfigureAwait(false);
            isLoaded = true;

            // If the handler may have to be abandoned, run it on another thread, because it may block.
            Task running = stop.Abandoned.CanBeCanceled ? Task.Run(StartAsync, CancellationToken.None) : StartAsync();
            await WaitAsync(running).ConfigureAwait(false);
            return null;
        }
        // Whatever a handler throws fails its job, not the worker.
        catch (Exception thrown)
        {
            _ = span?.SetStatus(ActivityStatusCode.Error, thrown.Message);
            if (stop.Abandoned.IsCancellationRequested)
            {
                held.Cancel(TimeSpan.Zero);
            }

            return isOverTime
                ? new TimeoutException($"The attempt took longer than its time limit of {limit}.", thrown)
                : thrown;
        }

        Task StartAsync()
        {
            // A busy pool may get here only after the worker has lost the job, or the job was stopped.
            if (held.IsLost || (held.Record.IsHandlerAtMostOnce && Token.IsCancellationRequested))
            {
                throw new OperationCanceledException(held.Token);
            }

            held.HasBegunOnce = held.Record.IsHandlerAtMostOnce;
            held.AwaitsLateResult = held.HasBegunOnce;
            return handler(job, Token);
        }
    }

    private void NoteOverTime()
    {
        isOverTime = true;
        held.Cancel(TimeSpan.Zero);
    }

    /// <summary>
    /// Waits until the handler ends or is abandoned. It logs a warning if the handler ignores its cancelled token for
    /// longer than the drain timeout.
    /// </summary>
    private async Task WaitAsync(Task running)
    {
        await running.WaitAsync(Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await running
            .WaitAsync(held.Worker.Options.DrainTimeout, stop.Abandoned)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!running.IsCompleted)
        {
            Log.HandlerHangs(held.Id, held.Keys.Queue);
        }

        await running.WaitAsync(stop.Abandoned).ConfigureAwait(false);
    }

    /// <summary>
    /// Stores the outcome of the job after its handler has returned or thrown <paramref name="exception"/>, which ends
    /// the worker's claim. If that write can never succeed, it parks the job or marks it as dead instead.
    /// </summary>
    private async Task SettleAsync(Exception? exception)
    {
        try
        {
            try
            {
                await EndAsync(EndOf(exception)).ConfigureAwait(false);
            }
            catch (LoomException refusal) when (SharedEntries.IsTooLarge(refusal))
            {
                // No request can hold the result. If we returned the job to the queue, it would run again for ever.
                await EndAsync(NotStored(refusal)).ConfigureAwait(false);
            }
            catch (Exception thrown) when (job.Workflow?.End?.Commit is not null && IsOwnFault(thrown))
            {
                await EndAsync(Park(WorkflowFaults.Threw(thrown))).ConfigureAwait(false);
            }
            catch (LoomException refusal) when (refusal.Code == LoomErrorCode.PermissionDenied)
            {
                // This worker's user may not write to the queue of the job's parent, but the user of another worker
                // may.
                await EndAsync(Park(refusal)).ConfigureAwait(false);
            }
        }
        catch (SignalArrivedException)
        {
            // Disposing of the claim returns the job to the queue, and its next run sees the signal.
        }
        catch (FenceLostException)
        {
            Log.JobLost(held.Id, held.Keys.Queue);
        }
        catch (Exception refusal)
            when (refusal is LoomException or (InvalidOperationException and not ObjectDisposedException))
        {
            // An InvalidOperationException means that the handler has not awaited its own call to end the job. The
            // store lets only one of the writes end the claim.
            Log.JobEndNotSaved(held.Id, held.Keys.Queue, refusal.Message);

            // The job is due as soon as it is back in the queue. Without a pause, it would run in a tight loop.
            await Task.Delay(IdempotentRetry.AfterRefusal, stop.Begun).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns whether the writes that a workflow has added with <c>CommitWithCompletion</c> have failed for a reason
    /// that would recur if the job ran again.
    /// </summary>
    private static bool IsOwnFault(Exception thrown) =>
        thrown is LoomException refusal
            ? refusal is { Outcome: WriteOutcome.NotApplied, MayRetryIfIdempotent: false } and not FenceLostException
                && !JobRunner.CanBeMended(refusal)
            : thrown is not (SignalArrivedException or OperationCanceledException or ObjectDisposedException);

    private Task EndAsync(RunEnd? end) =>
        end is null ? Task.CompletedTask : job.CommitEndAsync(() => end, end.Commit, CancellationToken.None);

    /// <summary>
    /// Decides which outcome the worker stores for the job, given the exception that its handler has thrown, or null.
    /// </summary>
    /// <returns>
    /// The end to write. It is null if the claim has already ended, or if the job just goes back to the queue when the
    /// claim is disposed of.
    /// </returns>
    private RunEnd? EndOf(Exception? exception)
    {
        if (held.HasEnded)
        {
            if (exception is not (null or OperationCanceledException))
            {
                Log.HandlerThrewLate(exception, held.Id, held.Keys.Queue);
            }

            return null;
        }

        if (job.Workflow?.End is { } end)
        {
            return end;
        }

        // A middleware may have swallowed the workflow's exception, or skipped the workflow.
        if (!isOverTime)
        {
            exception = job.Workflow?.Failure ?? exception;
        }

        if (exception is null && (job.Workflow is not null || held.Record.HasSteps))
        {
            exception = WorkflowFaults.NoWorkflow();
        }

        if ((!isLoaded || job.Workflow is not null) && exception is LoomException { Code: LoomErrorCode.Corruption })
        {
            return RunEnd.PutAside(exception.Message, hasUndo: false);
        }

        if (exception is null && !job.TriedToEnd)
        {
            return job.Completion();
        }

        if (JobValues.IsForOtherVersion(exception) || exception is WorkflowFaultException)
        {
            return Park(exception!);
        }

        // A handler that may run only once keeps its token through a loss or a stop, so its exception is a real failure.
        bool isLateFailure = held.HasBegunOnce && !Token.IsCancellationRequested && exception is not FenceLostException;
        if ((held.IsLost || held.IsStopped) && !isLateFailure)
        {
            Log.JobLost(held.Id, held.Keys.Queue);
            return null;
        }

        if (stop.Begun.IsCancellationRequested)
        {
            // No exception counts as a failure now. Client libraries wrap a cancellation in their own exceptions, and
            // the services of the handler may have stopped first.
            Log.JobGivenBack(exception is OperationCanceledException ? null : exception, held.Id, held.Keys.Queue);
            return null;
        }

        return
            (exception is not null && exception == job.RefusedResult)
            || (job.TriedToEnd && exception is LoomException large && SharedEntries.IsTooLarge(large))
            ? NotStored(exception)
            : Failed(exception);
    }

    /// <summary>
    /// Returns the outcome for a job whose result cannot be stored. A workflow is parked until a fix is deployed, and
    /// any other job is dead.
    /// </summary>
    private RunEnd NotStored(Exception refusal)
    {
        string error = $"The job's result {JobValues.WhyNotStored(refusal)}";
        return job.Workflow is null
            ? RunEnd.PutAside($"{error} Fix the cause and retry the job.", hasUndo: false)
            : Park(new WorkflowFaultException(error));
    }

    /// <summary>
    /// Returns the outcome that parks a job which this worker cannot run, so that it waits in the queue for another
    /// worker or version. It also makes sure that this worker does not claim the job again. A handler that may run only
    /// once waits for a person instead, unless it could not even read its job.
    /// </summary>
    private RunEnd Park(Exception exception)
    {
        if (held.HasBegunOnce && exception is not UnreadableJobException)
        {
            return RunEnd.HandlerInterrupted($"{JobRecord.OnlyAttemptLost} {exception.Message}");
        }

        Log.JobParked(held.Id, held.Keys.Queue, exception.Message);
        held.Worker.View.NoteUnreadable(held.Id, held.Record);
        string advice = exception is LoomException { Code: LoomErrorCode.PermissionDenied }
            ? " Then retry the job."
            : "";
        return RunEnd.Parked($"The worker {held.Record.Worker} has parked the job: {exception.Message}{advice}");
    }

    private RunEnd Failed(Exception? exception)
    {
        if (held.HasBegunOnce && UnknownOutcomeException.IsTimeout(exception))
        {
            string cause = $"The only attempt of the job has got no answer: {exception!.Message}";
            return RunEnd.HandlerInterrupted(cause);
        }

        Log.JobFailed(exception, held.Record.Attempts, held.Id, held.Keys.Queue);
        string error = exception?.ToString()
            ?? "The handler returned, but its own call to complete or fail the job had not succeeded.";
        return job.Failure(error, exception);
    }

    private Activity? StartSpan()
    {
        if (!StoreTelemetry.Activities.HasListeners())
        {
            return null;
        }

        // If the enqueue had no trace, the span must not become a child of the activity that has started the worker.
        Activity.Current = null;
        _ = ActivityContext.TryParse(held.Record.Trace, null, isRemote: true, out ActivityContext parent);
        return StoreTelemetry
            .Activities.StartActivity("loom.job", ActivityKind.Consumer, parent)
            ?.SetTag("loom.job.queue", held.Keys.Queue)
            .SetTag("loom.job.id", held.Id)
            .SetTag("loom.job.kind", held.Record.Kind)
            .SetTag("loom.job.attempt", held.Record.Attempts);
    }
}
