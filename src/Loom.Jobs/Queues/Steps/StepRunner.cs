namespace Loom.Jobs;

/// <summary>Runs one attempt of a step or of its undo, and records how it has ended.</summary>
/// <param name="job">The claim.</param>
/// <param name="journal">The job's journal.</param>
/// <param name="stopNow">Cancelled as soon as the job is stopped. The claim's own token follows after the time to drain.</param>
internal sealed class StepRunner(JobContext job, Journal journal, CancellationToken stopNow)
{
    private readonly HeldJob held = job.Held;

    /// <summary>The last failure of an attempt, for the job's record. It is null if there was none.</summary>
    public string? LastError { get; private set; }

    private DateTimeOffset Now => held.Store.Time.GetUtcNow();

    /// <param name="call">The step.</param>
    /// <param name="before">Its entry, which may not be stored yet.</param>
    public async Task StepAsync(StepCall call, StepRecord before)
    {
        JobUndoState undo = call.Undo is null ? JobUndoState.None : JobUndoState.Possible;
        StepAttempt attempt = new(job, journal, before with { DueAt = null, Undo = undo }, isUndo: false)
        {
            Timeout = call.Options.Timeout,
        };

        // If the worker dies in the step, an undo must know that it has begun. In a full store, the refusal must come first.
        if ((call.Undo is not null || journal.IsShortOfSpace) && !journal.Shows(attempt.Begun))
        {
            await journal.WriteStepAsync(attempt.Begun, null).ConfigureAwait(false);
        }

        // It is set when the function has returned. The step's own writes may still fail after that.
        Func<byte[]>? result = null;

        // A step that is cut short gives no result, so one whose undo needs that gets time to finish.
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(
            held.Token,
            call.UndoNeedsResult ? default : stopNow
        );
        try
        {
            await AttemptAsync(attempt, call, RunAsync, Failed, stop.Token).ConfigureAwait(false);
        }
        catch (Exception)
            when (stop.IsCancellationRequested
                && held is { IsStopped: true, IsLost: false }
                && !attempt.WasAbandoned
                && call.UndoNeedsResult
            )
        {
            await journal.WriteStepAsync(Unfinished(), null).ConfigureAwait(false);
            throw;
        }

        async Task<Func<StepRecord>> RunAsync(CancellationToken token)
        {
            result = await call.Run!(token).ConfigureAwait(false);
            return () =>
                journal.Ended(
                    call,
                    attempt.Begun with
                    {
                        Result = result(),
                        Attempts = before.Attempts + 1,
                    },
                    error: null
                );
        }

        StepRecord Failed(Exception exception)
        {
            StepRecord entry = Unfinished() with
            {
                Attempts = attempt.HasProgressed ? 1 : before.Attempts + 1,
                Causes = StepFailedException.CausesOf(exception),
            };
            (string error, DateTimeOffset? retryAt) = NoteFailure(attempt, call, entry.Attempts, exception);
            return retryAt is null ? journal.Ended(call, entry, error) : entry with { DueAt = retryAt, Error = error };
        }

        StepRecord Unfinished()
        {
            if (!call.UndoNeedsResult || attempt.WasAbandoned || (before.HasLateResult && result is null))
            {
                return attempt.Begun;
            }

            // A function that has thrown has no result, and must have left nothing behind.
            return result is null
                ? attempt.Begun with
                {
                    Undo = JobUndoState.None,
                }
                : attempt.Begun with
                {
                    Result = result(),
                    HasLateResult = true,
                };
        }
    }

    /// <summary>
    /// One attempt of an undo. A step whose end was never recorded may have done its work. If its undo needs its result,
    /// the attempt is one of the step itself.
    /// </summary>
    /// <param name="entry">The step.</param>
    /// <param name="call">It is null if the workflow has not come to this step.</param>
    public async Task UndoAsync(StepRecord entry, StepCall? call)
    {
        bool hasResult = entry.State == JobState.Done || entry.HasLateResult;
        bool needsRun = !hasResult && call is { UndoNeedsResult: true };
        StepRecord begun = entry with
        {
            Undo = JobUndoState.Running,
            UndoAttempts = entry.Round < held.Record.Round ? 0 : entry.UndoAttempts,
            UndoneAt = null,
            DueAt = null,
            Progress = entry.Undo == JobUndoState.Possible && !needsRun ? default : entry.Progress,
        };
        object? result = hasResult ? call?.Read(entry.Result) : null;
        StepAttempt attempt = new(job, journal, begun, isUndo: !needsRun) { Timeout = call?.Options.Timeout };
        try
        {
            await AttemptAsync(attempt, call, needsRun ? RunAgainAsync : RunAsync, Failed, held.Token)
                .ConfigureAwait(false);
        }
        catch (WorkflowFaultException mistake)
        {
            // As a failed undo it can also be skipped, which a parked job cannot.
            await journal.WriteStepAsync(PutAside(mistake.Message), null).ConfigureAwait(false);
        }

        StepRecord PutAside(string error) =>
            attempt.Begun with
            {
                Undo = JobUndoState.Failed,
                UndoAttempts = begun.UndoAttempts + 1,
                UndoneAt = Now,
                Error = JobRecord.Cut(error),
            };

        async Task<Func<StepRecord>> RunAsync(CancellationToken token)
        {
            Func<object?, CancellationToken, Task> undo = call?.Undo
                ?? throw new InvalidOperationException(
                    $"This version of the workflow has no undo for the {entry.Subject}. Deploy a version that has it."
                );
            await undo(result, token).ConfigureAwait(false);
            return () => begun with { Undo = JobUndoState.Done, UndoAttempts = begun.UndoAttempts + 1, UndoneAt = Now };
        }

        async Task<Func<StepRecord>> RunAgainAsync(CancellationToken token)
        {
            Func<byte[]> value = await call!.Run!(token).ConfigureAwait(false);

            // The workflow has got its failure or the cancel, and must get the same in each replay.
            return () =>
                begun with
                {
                    Result = value(),
                    HasLateResult = true,
                    Undo = JobUndoState.Possible,
                    UndoAttempts = 0,
                };
        }

        StepRecord Failed(Exception exception)
        {
            if (needsRun && exception is JobFailedException)
            {
                // The other system has refused the step for good, so there is nothing to undo.
                return entry with { Undo = JobUndoState.None, Error = JobRecord.Cut(exception.Message) };
            }

            int attempts = attempt.HasProgressed ? 1 : begun.UndoAttempts + 1;
            (string error, DateTimeOffset? retryAt) = NoteFailure(attempt, call, attempts, exception);
            return attempt.Begun with
            {
                Undo = retryAt is null ? JobUndoState.Failed : JobUndoState.Running,
                UndoAttempts = attempts,
                UndoneAt = retryAt is null ? Now : null,
                DueAt = retryAt,
                Error = error,
            };
        }
    }

    /// <summary>Throws if the attempt was cut short, which does not count as a failure.</summary>
    private async Task AttemptAsync(
        StepAttempt attempt,
        StepCall? call,
        Func<CancellationToken, Task<Func<StepRecord>>> function,
        Func<Exception, StepRecord> failed,
        CancellationToken stop
    )
    {
        bool isUsersFault = true;
        try
        {
            Func<StepRecord> record = await attempt.RunAsync(function, call?.Context, stop).ConfigureAwait(false);
            isUsersFault = attempt.Commit is not null;
            await RecordAsync(attempt, record).ConfigureAwait(false);
        }
        catch (Exception exception) when (isUsersFault && Counts(exception, stop))
        {
            await journal.WriteStepAsync(failed(exception), null).ConfigureAwait(false);
        }
        finally
        {
            await attempt.DisposeScopeAsync().ConfigureAwait(false);
        }

        if (held.Store.Time is IWorkerFaults { KillsAfterEachStep: true })
        {
            held.Drop();
        }
    }

    private async Task RecordAsync(StepAttempt attempt, Func<StepRecord> record)
    {
        StepRecord? done = null;
        try
        {
            done = record();
            await journal.WriteStepAsync(done, attempt.Commit).ConfigureAwait(false);
        }
        catch (Exception refusal)
            when ((done is null || refusal is LoomException) && JobValues.WhyNotStored(refusal) is { } why)
        {
            throw WorkflowFaults.NotStored($"The result of the step '{attempt.Name}'", why);
        }
    }

    private bool Counts(Exception exception, CancellationToken stop) =>
        !stop.IsCancellationRequested
        && !job.WorkerStop.IsCancellationRequested
        && exception is not (WorkflowFaultException or JournalFullException)
        && !JobValues.IsForOtherVersion(exception);

    private (string Error, DateTimeOffset? RetryAt) NoteFailure(
        StepAttempt attempt,
        StepCall? call,
        int number,
        Exception exception
    )
    {
        JobInfo info = held.Record.ToInfo(held.Keys.Queue, held.Id) with
        {
            Attempts = number,
            MaxAttempts = call?.Options.MaxAttempts ?? held.Record.MaxAttempts,
        };
        string what = attempt.IsUndo ? "undo" : "step";
        held.Worker.Log.StepFailed(exception, number, what, attempt.Name, held.Id, info.Queue);
        string error = JobRecord.Cut(
            exception is JobFailedException { InnerException: null } ? exception.Message : exception.ToString()
        );
        LastError = $"Attempt {number} of the {what} '{attempt.Name}' has failed: {error}";
        return (error, held.Worker.RetryAt(info, exception));
    }
}
