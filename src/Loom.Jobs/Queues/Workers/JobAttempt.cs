using System.Diagnostics;
using Loom.Store.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Jobs;

/// <summary>
/// One run of a handler, with its time limit and its span in the trace of the enqueue. It ends the claim as the handler
/// ended. The claim stands until then, also after a cancel or the time limit. So the job keeps its place in each limit (J3).
/// </summary>
internal sealed class JobAttempt(HeldJob held, WorkerStop stop)
{
    private readonly JobContext job = new(held, stop.Begun);
    private readonly TimeSpan? limit = held.Record.Timeout ?? held.Worker.Options.Timeout;
    private volatile bool isOverTime;
    private bool isLoaded;

    private ILogger Log => held.Worker.Log;

    /// <param name="handler">Does the job.</param>
    /// <param name="returned">Called when the handler has, before the claim ends.</param>
    public async Task RunAsync(Func<JobContext, CancellationToken, Task> handler, Action returned)
    {
        await using (held.ConfigureAwait(false))
        {
            stop.Begun.ThrowIfCancellationRequested();
            if (held.Record is { EndsAs: not null, HasSteps: false })
            {
                // It was stopped before it began. Giving it back ends it.
                returned();
                await EndAsync(RunEnd.GivenBack).ConfigureAwait(false);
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

    private async Task<Exception?> CatchAsync(Func<JobContext, CancellationToken, Task> handler)
    {
        using Activity? span = StartSpan();
        using CancellationTokenRegistration drain = stop.Drained.UnsafeRegister(
            static own => ((HeldJob)own!).Cancel(TimeSpan.Zero),
            held
        );

        // The timer is set first: a test moves its clock as soon as the handler has begun.
        using ITimer? timer = limit is { } time
            ? held.Store.Time.CreateTimer(_ => NoteOverTime(), null, time, Timeout.InfiniteTimeSpan)
            : null;
        try
        {
            await job.LoadAsync().ConfigureAwait(false);
            isLoaded = true;

            // On another thread, so that a handler that blocks can be abandoned too.
            Task running = stop.Abandoned.CanBeCanceled
                ? Task.Run(() => handler(job, held.Token), CancellationToken.None)
                : handler(job, held.Token);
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
    }

    private void NoteOverTime()
    {
        isOverTime = true;
        held.Cancel(TimeSpan.Zero);
    }

    private async Task WaitAsync(Task running)
    {
        await running.WaitAsync(held.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await running
            .WaitAsync(held.Worker.Options.DrainTimeout, stop.Abandoned)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!running.IsCompleted)
        {
            Log.HandlerHangs(held.Id, held.Keys.Queue);
        }

        await running.WaitAsync(stop.Abandoned).ConfigureAwait(false);
    }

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
                // No request can hold the result. Given back, the job would run for ever.
                await EndAsync(NotStored(refusal)).ConfigureAwait(false);
            }
            catch (Exception thrown) when (job.Workflow?.End?.Commit is not null && IsOwnFault(thrown))
            {
                await EndAsync(Left(WorkflowFaults.Threw(thrown))).ConfigureAwait(false);
            }
            catch (LoomException refusal) when (refusal.Code == LoomErrorCode.PermissionDenied)
            {
                // This worker's user may not write to the queue of the job's parent. Another one's may.
                await EndAsync(Left(refusal)).ConfigureAwait(false);
            }
        }
        catch (SignalArrivedException)
        {
            // Disposing of the claim gives the job back.
        }
        catch (FenceLostException)
        {
            Log.JobLost(held.Id, held.Keys.Queue);
        }
        catch (Exception refusal)
            when (refusal is LoomException or (InvalidOperationException and not ObjectDisposedException))
        {
            // InvalidOperationException: the handler has not awaited its own call to end the job. The fence decides.
            Log.JobEndNotSaved(held.Id, held.Keys.Queue, refusal.Message);

            // Given back, the job is due at once. Without a pause it would run again and again.
            await Task.Delay(IdempotentRetry.AfterRefusal, stop.Begun).ConfigureAwait(false);
        }
    }

    /// <summary>Whether the writes of a completion have failed for a reason that the next run would meet again.</summary>
    private static bool IsOwnFault(Exception thrown) =>
        thrown is LoomException refusal
            ? refusal is { Outcome: WriteOutcome.NotApplied, MayRetryIfIdempotent: false } and not FenceLostException
                && !JobRunner.CanBeMended(refusal)
            : thrown is not (SignalArrivedException or OperationCanceledException or ObjectDisposedException);

    private Task EndAsync(RunEnd? end) =>
        end is null
            ? Task.CompletedTask
            : job.CommitAsync(end.Commit, (own, ct) => held.EndAsync(end, own, ct), CancellationToken.None);

    /// <summary>Null: the claim has ended, or the job is given back.</summary>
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

        // A middleware may have swallowed the exception, or skipped the workflow.
        exception = isOverTime ? exception : job.Workflow?.Failure ?? exception;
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
            return Left(exception!);
        }

        if (held.IsLost || held.IsStopped)
        {
            Log.JobLost(held.Id, held.Keys.Queue);
            return null;
        }

        if (stop.Begun.IsCancellationRequested)
        {
            // Client libraries wrap a cancellation, and the services of a handler may have stopped first.
            Log.JobGivenBack(exception is OperationCanceledException ? null : exception, held.Id, held.Keys.Queue);
            return null;
        }

        return
            (exception is not null && exception == job.RefusedResult)
            || (job.TriedToEnd && exception is LoomException large && SharedEntries.IsTooLarge(large))
            ? NotStored(exception)
            : Failed(exception);
    }

    private RunEnd NotStored(Exception refusal)
    {
        string error = $"The job's result {JobValues.WhyNotStored(refusal)}";
        return job.Workflow is null
            ? RunEnd.PutAside($"{error} Mend the cause and retry the job.", hasUndo: false)
            : Left(new WorkflowFaultException(error));
    }

    private RunEnd Left(Exception exception)
    {
        Log.JobParked(held.Id, held.Keys.Queue, exception.Message);
        held.Worker.View.NoteUnreadable(held.Id, held.Record);
        string advice = exception is LoomException { Code: LoomErrorCode.PermissionDenied }
            ? " Then retry the job."
            : "";
        return RunEnd.Parked($"The worker {held.Record.Worker} has parked the job: {exception.Message}{advice}");
    }

    private RunEnd Failed(Exception? exception)
    {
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

        // Without a parent of its own, the span must not become a child of whatever has started the worker.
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
