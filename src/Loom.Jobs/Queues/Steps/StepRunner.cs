namespace Loom.Jobs;

/// <summary>Runs one attempt of a step or of its undo, and records in the journal how it has ended.</summary>
/// <remarks>
/// The function acts on other systems, and the worker may die at any moment. So a step with an undo is recorded before
/// it runs, and can be undone even if its end is never recorded (rule J13). The result and the writes of
/// <c>CommitWithStep</c> are stored in one transaction. An attempt that is interrupted, because its job or its worker
/// stops, does not count as a failure, unless the step has its own limit of attempts (rule J17).
/// </remarks>
/// <param name="job">The job under its current claim.</param>
/// <param name="journal">The job's journal.</param>
internal sealed class StepRunner(JobContext job, Journal journal)
{
    private const string Abandoned = "It has ignored its cancelled token, so it may still act, even after its undo.";

    private readonly HeldJob held = job.Held;

    /// <summary>
    /// The error of the last failed attempt of a step since this worker claimed the job, for the job's record. It is
    /// null if none has failed.
    /// </summary>
    public string? LastError { get; private set; }

    /// <summary>Whether the end of an attempt has been recorded since this worker claimed the job.</summary>
    public bool HasRecordedAttempt { get; private set; }

    private DateTimeOffset Now => held.Store.Time.GetUtcNow();

    /// <summary>Returns the words by which <see cref="LastError"/> names a step or an undo.</summary>
    public static string FailureOf(string what, string name) => $"of the {what} '{name}' has failed";

    /// <summary>
    /// Returns the token from which the attempts of a step or of its undo get theirs. The loss of the job does not
    /// cancel an attempt that no other worker may repeat, because that would only destroy its result.
    /// </summary>
    public CancellationToken TokenFor(StepCall? step) =>
        step?.CountedAttempts(held.Record) == 1 ? held.AtMostOnceToken : held.Token;

    /// <summary>Runs one attempt of a step, and records its result, its next attempt or its final failure.</summary>
    /// <param name="call">The step.</param>
    /// <param name="before">The step's entry before this attempt. It may not be stored yet.</param>
    /// <param name="stop">Interrupts the attempt.</param>
    public async Task StepAsync(StepCall call, StepRecord before, CancellationToken stop)
    {
        bool countsEachRun = call.CountedAttempts(held.Record) is not null;
        bool storesInput = call is { Undo: not null, Input: not null };
        StepRecord begun = before with
        {
            DueAt = null,
            Undo = call.Undo is null ? JobUndoState.None : JobUndoState.Possible,
            Attempts = before.Attempts + (countsEachRun ? 1 : 0),
            IsLastAttempt = before.Attempts + 1 >= call.CountedAttempts(held.Record),
            Input = storesInput ? call.Input!.Bytes : default,
            HasInput = storesInput,
        };
        StepAttempt attempt = new(job, journal, begun, isUndo: false) { Timeout = call.Options.Timeout };

        // Record the step before it runs if the worker's death must not hide that: the attempt counts, the step has an
        // undo, or the job has taken the path of a newer version. And if the store may refuse the entry, that must happen
        // before the work is done.
        bool mustShow = call.Undo is not null || journal.IsShortOfSpace;
        if (countsEachRun || journal.Entries.HasUnrecordedVersion || (mustShow && !journal.Shows(begun)))
        {
            await journal.WriteStepAsync(begun, null).ConfigureAwait(false);
        }

        // This is set when the function has returned. The step's own writes may still fail after that.
        Func<byte[]>? result = null;
        try
        {
            await AttemptAsync(attempt, call, RunAsync, Failed, stop).ConfigureAwait(false);
        }
        catch (Exception) when (stop.IsCancellationRequested && call.IsInterrupted && !held.IsLost)
        {
            // Even a step that was interrupted at once gets an entry, so that it is reported (rule J18).
            if (attempt.WasAbandoned && !call.Options.MayStayUnfinished)
            {
                // An undo that needs the result would run the step again, beside the attempt that still runs.
                JobUndoState undo = call.UndoNeedsResult ? JobUndoState.None : begun.Undo;
                await journal
                    .WriteStepAsync(attempt.Begun with { Undo = undo, Unfinished = Abandoned }, null)
                    .ConfigureAwait(false);
            }
            else if (call.UndoNeedsResult || !journal.Shows(begun))
            {
                await journal.WriteStepAsync(Unfinished(), null).ConfigureAwait(false);
            }
        }

        async Task<Func<StepRecord>> RunAsync(CancellationToken token)
        {
            result = await call.Run!(token).ConfigureAwait(false);
            return () =>
            {
                byte[] value = result();
                StepRecord done = journal.Ended(call, attempt.Begun, error: null);
                done.Result = value;
                done.Attempts = before.Attempts + 1;
                return done;
            };
        }

        StepRecord Failed(Exception exception)
        {
            bool isOnlyAttempt = call.CountedAttempts(held.Record) == 1 && !call.Options.MayStayUnfinished;
            if (isOnlyAttempt && (result is not null || UnknownOutcomeException.IsTimeout(exception)))
            {
                // To count this as a failure would undo the job, although the step has or may have done its work.
                string what = result is null ? "has got no answer" : "has returned, but its own writes have failed";
                throw new UnknownOutcomeException(call, what, exception);
            }

            StepRecord entry = Unfinished() with
            {
                Attempts = attempt.HasProgressed ? 1 : before.Attempts + 1,
                Causes = StepFailedException.CausesOf(exception),
            };
            (string error, DateTimeOffset? retryAt) = NoteFailure(attempt, call, entry.Attempts, exception);
            return retryAt is null ? journal.Ended(call, entry, error) : entry with { DueAt = retryAt, Error = error };
        }

        // Returns the entry for an attempt that has not succeeded, with what the undo needs to know about it.
        StepRecord Unfinished()
        {
            if (!call.UndoNeedsResult || attempt.WasAbandoned || (before.HasLateResult && result is null))
            {
                return attempt.Begun;
            }

            // A function that has thrown has no result for its undo, and is required to leave nothing behind.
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

    /// <summary>Runs one attempt of a step's undo, and records how it has ended.</summary>
    /// <remarks>
    /// A step whose end was never recorded may have done its work. If its undo needs the result, this runs the step
    /// itself again, and the next call runs the undo.
    /// </remarks>
    /// <param name="entry">The step's entry.</param>
    /// <param name="call">The step in the replay, or null if this version of the workflow has not called it.</param>
    public async Task UndoAsync(StepRecord entry, StepCall? call)
    {
        bool hasResult = entry.State == JobState.Done || entry.HasLateResult;
        bool needsRun = !hasResult && call is { UndoNeedsResult: true };
        int? counted = call?.CountedAttempts(held.Record);
        StepRecord begun = entry with
        {
            Undo = JobUndoState.Running,
            UndoAttempts = entry.Round < held.Record.Round ? 0 : entry.UndoAttempts,
            UndoneAt = null,
            DueAt = null,
            Progress = entry.Undo == JobUndoState.Possible && !needsRun ? default : entry.Progress,
        };
        object? result = hasResult ? call?.Read(entry.Result) : null;
        StepRecord started = counted is null ? begun : begun with { UndoAttempts = begun.UndoAttempts + 1 };
        StepAttempt attempt = new(job, journal, started, isUndo: !needsRun) { Timeout = call?.Options.Timeout };
        try
        {
            RequireAttemptLeft(entry, counted, needsRun);
            if (counted is not null)
            {
                await journal.WriteStepAsync(started, null).ConfigureAwait(false);
            }

            await AttemptAsync(attempt, call, needsRun ? RunAgainAsync : RunAsync, Failed, TokenFor(call))
                .ConfigureAwait(false);
        }
        catch (WorkflowFaultException mistake)
        {
            // We record the bug as a failed undo, and do not park the job, because an operator can skip a failed undo.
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

            // Only the undo gets this result. The workflow has received a failure or the cancel for this step, and must
            // receive the same in each replay.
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

    /// <summary>
    /// Throws if the undo, or the step whose result it needs, has used its last attempt without a recorded end. That
    /// counts as a failed undo, so it runs again only if a person retries the job.
    /// </summary>
    private static void RequireAttemptLeft(StepRecord entry, int? counted, bool needsRun)
    {
        if (entry is { Undo: JobUndoState.Running, DueAt: null } && entry.UndoAttempts >= counted)
        {
            throw new WorkflowFaultException(JobRecord.LastAttemptLost);
        }

        if (needsRun && entry is { Undo: JobUndoState.Possible, UndoAttempts: 0 } && entry.Attempts >= counted)
        {
            throw new WorkflowFaultException(
                $"{JobRecord.LastAttemptLost} Its undo needs its result, so a retry runs the step again first."
            );
        }
    }

    /// <summary>
    /// Runs the function of a step or an undo, and records its success or its failure in the job's journal. If the
    /// attempt is interrupted, this throws and records neither, because that does not count as a failure.
    /// </summary>
    private async Task AttemptAsync(
        StepAttempt attempt,
        StepCall? call,
        Func<CancellationToken, Task<Func<StepRecord>>> function,
        Func<Exception, StepRecord> failed,
        CancellationToken stop
    )
    {
        bool isCounted = call?.CountedAttempts(held.Record) is not null;
        held.AwaitsLateResult |= isCounted;
        bool isUsersFault = true;
        try
        {
            Func<StepRecord> record = await attempt.RunAsync(function, call?.Context, stop).ConfigureAwait(false);
            isUsersFault = attempt.Commit is not null;
            await RecordAsync(attempt, record, attempt.Commit, isCounted).ConfigureAwait(false);
        }
        catch (Exception exception) when (isUsersFault && Counts(exception, stop))
        {
            StepRecord failure = failed(exception);
            await RecordAsync(attempt, () => failure, commit: null, isCounted).ConfigureAwait(false);
        }
        finally
        {
            await attempt.DisposeScopeAsync().ConfigureAwait(false);
        }

        HasRecordedAttempt = true;
        if (held.Store.Time is IWorkerFaults { KillsAfterEachStep: true })
        {
            held.Drop();
        }
    }

    /// <summary>
    /// Records the end of an attempt. If this worker has lost the job, it tries to keep that end all the same.
    /// </summary>
    /// <exception cref="FenceLostException">The job is lost, whether or not the end was kept.</exception>
    private async Task RecordAsync(
        StepAttempt attempt,
        Func<StepRecord> record,
        Func<LoomTransaction, Task>? commit,
        bool isCounted
    )
    {
        StepRecord? done = null;
        try
        {
            done = record();
            await journal.WriteStepAsync(done, commit).ConfigureAwait(false);
        }
        catch (FenceLostException) when (held.IsLost && done is not null)
        {
            LateStepEnd late = new(held, journal.AsLate(done), isCounted);
            await job.CommitAsync(commit, late.SendAsync, CancellationToken.None).ConfigureAwait(false);
            throw;
        }
        catch (Exception refusal)
            when ((done is null || refusal is LoomException) && JobValues.WhyNotStored(refusal) is { } why)
        {
            string values = attempt.Begun.HasInput ? "result, with its input," : "result";
            throw WorkflowFaults.NotStored(
                $"The step '{attempt.Name}' has run, and counts as interrupted when the job continues. Its {values}",
                why
            );
        }
    }

    /// <summary>
    /// Returns whether an exception counts as a failed attempt. It does not if the attempt was interrupted, the
    /// workflow has a bug, the store is full, or another version must run the job.
    /// </summary>
    private bool Counts(Exception exception, CancellationToken stop) =>
        !stop.IsCancellationRequested
        && !job.WorkerStop.IsCancellationRequested
        && exception is not (WorkflowFaultException or JournalFullException)
        && !(exception is FenceLostException && held.IsLost)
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
        LastError = $"Attempt {number} {FailureOf(what, attempt.Name)}: {error}";
        return (error, held.Worker.RetryAt(info, held.Record, exception));
    }
}
