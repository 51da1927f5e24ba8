using System.Security.Cryptography;
using Loom.Store.Records;

namespace Loom.Jobs;

/// <summary>Runs steps and undos, and writes the entries of waits and children.</summary>
internal sealed class StepWork(HandlerRun run)
{
    /// <summary>An attempt that runs longer gets an entry, for the timeline and for an undo after a takeover. A shorter one stays one write.</summary>
    private static readonly TimeSpan ShownAfter = TimeSpan.FromMilliseconds(250);

    private static readonly AsyncLocal<Attempt?> Current = new();

    private readonly HeldJob held = run.Held;
    private readonly Journal journal = run.Journal;
    private Task lastOrdered = Task.CompletedTask;

    private DateTimeOffset Now => held.Store.Time.GetUtcNow();

    /// <summary>Null: the caller is not in the function of a step or an undo of this run.</summary>
    public static Attempt? AttemptOf(HandlerRun run) =>
        Current.Value is { } attempt && attempt.Run == run ? attempt : null;

    public static void RequireOutside(HandlerRun run)
    {
        if (AttemptOf(run) is { } attempt)
        {
            throw new InvalidOperationException(
                $"The step '{attempt.Name}' cannot take a step, wait or end its job. Nothing was written. Move the call into the handler."
            );
        }
    }

    public static string IdempotencyKeyOf(HandlerRun run) =>
        Convert.ToHexStringLower(
            HashOf(run.Held, AttemptOf(run) is { } attempt ? $"{attempt.IsUndo} {attempt.Name}" : ""),
            0,
            16
        );

    /// <summary>The same in each run of the job, also after a restore.</summary>
    public static byte[] HashOf(HeldJob job, string part) =>
        SHA256.HashData(KeyText.Bytes($"{job.Record.Nonce} {job.Record.Restarts} {job.Id}\t{part}"));

    /// <summary>Begins what a call needs now. False: it waits.</summary>
    /// <param name="call">It has not ended.</param>
    /// <param name="entry">Null, waiting, or failed before a retry.</param>
    /// <param name="now">The date.</param>
    public bool TryBegin(StepCall call, StepRecord? entry, DateTimeOffset now)
    {
        bool isNew = entry is not { State: JobState.Waiting };
        bool isDue = entry?.DueAt is not { } due || due <= now;
        StepRecord fresh = call.NewEntry(now) with { ModRevision = entry?.ModRevision ?? 0 };
        Func<Task>? next = call.Kind switch
        {
            JobStepKind.Step when isNew || entry!.Round < held.Record.Round => () => StepAsync(call, fresh),
            JobStepKind.Step when isDue => () => StepAsync(call, entry),
            JobStepKind.Child when isNew && call.Child.Job.Record.OrderKey is not null => () =>
                lastOrdered = InOrderAsync(),
            JobStepKind.Child when isNew => () => CallAsync(call, fresh, entry),
            JobStepKind.Step or JobStepKind.Child => null,
            _ when isNew => () => journal.WriteAsync(fresh with { DueAt = now + call.Delay }),
            JobStepKind.Sleep when isDue => () => journal.WriteAsync(Ended(call, entry!, error: null)),
            _ when isDue => () => journal.WriteAsync(Ended(call, entry!, $"No signal has come within {call.Delay}.")),
            _ => null,
        };
        if (next is not null && call.Kind == JobStepKind.Step && run.Stop.IsCancellationRequested)
        {
            run.Halt(null, new OperationCanceledException(run.Stop));
        }
        else if (next is not null && run.Calls.Begin())
        {
            // The call is examined again when this has ended, and the run waits for that.
            _ = GuardAsync(call, next);
        }

        return next is not null;

        // Entries that are under way together may pass each other. After a failed one, none may follow.
        async Task InOrderAsync()
        {
            await lastOrdered.ConfigureAwait(false);
            await CallAsync(call, fresh, entry).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// One attempt of an undo. A step whose end was never recorded may have done its work, and its undo needs its result.
    /// So the attempt is then one of the step itself.
    /// </summary>
    /// <param name="entry">The step.</param>
    /// <param name="call">Null: the handler has not come to this step.</param>
    /// <param name="unknown">The failure if the handler has no such undo.</param>
    public Task UndoAsync(StepRecord entry, StepCall? call, Exception unknown)
    {
        StepRecord begun = entry with
        {
            Undo = JobUndoState.Running,
            UndoAttempts = entry.Round < held.Record.Round ? 0 : entry.UndoAttempts,
            UndoneAt = null,
            DueAt = null,
        };
        entry = begun with { UndoAttempts = begun.UndoAttempts + 1 };
        bool isDone = entry.State == JobState.Done;
        object? result = isDone ? call?.Read(entry.Result) : null;
        return AttemptAsync(
            new Attempt(run, entry.Name, IsUndo: isDone)
            {
                Begun = begun,
                Timeout = call?.Options.Timeout ?? (isDone ? null : held.Worker.Options.DrainTimeout + ShownAfter),
            },
            call,
            async token =>
            {
                Func<object?, CancellationToken, Task> undo = call?.Undo ?? throw unknown;
                if (!isDone)
                {
                    Func<byte[]> value = await call.Run!(token).ConfigureAwait(false);
                    return () =>
                        Ended(
                            call,
                            begun with
                            {
                                Result = value(),
                                Undo = JobUndoState.Possible,
                                UndoAttempts = 0,
                            },
                            null
                        );
                }

                await undo(result, token).ConfigureAwait(false);
                return () => entry with { Undo = JobUndoState.Done, UndoneAt = Now };
            },
            entry.UndoAttempts,
            (error, retryAt) =>
                entry with
                {
                    Undo = retryAt is null ? JobUndoState.Failed : JobUndoState.Running,
                    UndoneAt = retryAt is null ? Now : null,
                    DueAt = retryAt,
                    Error = error,
                }
        );
    }

    private async Task GuardAsync(StepCall call, Func<Task> work)
    {
        try
        {
            await work().ConfigureAwait(false);
        }
        catch (Exception refusal) when (JobValues.WhyNotStored(refusal) is { } why)
        {
            run.HaltForMistake($"The {(call.Kind == JobStepKind.Child ? "payload" : "result")} of '{call.Name}' {why}");
        }
        // It fails the job's attempt.
        catch (Exception exception)
        {
            run.HaltFor(exception);
        }
        finally
        {
            run.Calls.Finish(call);
        }
    }

    private StepRecord Ended(StepCall call, StepRecord entry, string? error) =>
        entry with
        {
            State = error is null ? JobState.Done : JobState.Dead,
            Order = run.Calls.Reserve(call),
            EndedAt = Now,
            DueAt = null,
            Error = error ?? entry.Error,
        };

    /// <summary>After a retry, a child that has failed goes on with its steps, or begins anew if it was undone.</summary>
    private Task CallAsync(StepCall call, StepRecord fresh, StepRecord? failed)
    {
        if (failed is null)
        {
            (string queue, NewJob job) = call.Child;
            Operation[] payload = job.Record.HasPayload
                ? [held.Keys.DataOf(job.Record).Put(JobWrites.Payload, job.Payload)]
                : [];
            return journal.EnqueueAsync(fresh with { Queue = queue }, job.Record, payload);
        }

        JobRecord last = Undoing.ChildOf(failed) with { IsUndone = failed.Undo == JobUndoState.Done };
        (JobRecord child, Operation[] writes) = JobWrites.Revive(held.Keys, last, Now);
        return journal.EnqueueAsync(fresh with { Queue = failed.Queue }, child, writes);
    }

    private async Task StepAsync(StepCall call, StepRecord before)
    {
        JobUndoState undo = call.Undo is null ? JobUndoState.None : JobUndoState.Possible;
        StepRecord begun = before with { DueAt = null, Undo = undo };
        StepRecord entry = before with
        {
            Attempts = before.Attempts + 1,
            MayFail = call.Options.MayFail,
            Undo = JobUndoState.None,
        };
        bool isRecorded = await AttemptAsync(
                new Attempt(run, call.Name, IsUndo: false) { Begun = begun, Timeout = call.Options.Timeout },
                call,
                async token =>
                {
                    Func<byte[]> result = await call.Run!(token).ConfigureAwait(false);
                    return () => Ended(call, entry with { Result = result(), Undo = undo }, error: null);
                },
                entry.Attempts,
                (error, retryAt) =>
                    retryAt is null ? Ended(call, entry, error) : entry with { DueAt = retryAt, Error = error }
            )
            .ConfigureAwait(false);
        if (!isRecorded && !held.IsLost)
        {
            // An undo must know that the job had come to this step. Only a worker's stop leaves the step in doubt.
            await journal
                .WriteAsync(run.Stop.IsCancellationRequested ? begun : before with { Undo = JobUndoState.None })
                .ConfigureAwait(false);
        }
    }

    /// <summary>Runs the user's function, and records how it has ended. False: it was cut short, which does not count.</summary>
    private async Task<bool> AttemptAsync(
        Attempt attempt,
        StepCall? call,
        Func<CancellationToken, Task<Func<StepRecord>>> function,
        int number,
        Func<string, DateTimeOffset?, StepRecord> failed
    )
    {
        StepRecord? done = null;
        bool hasReturned = false;
        try
        {
            // On another thread, because the function may block.
            Func<StepRecord> record = await ShowIfSlowAsync(
                    attempt,
                    Task.Run(() => CallUserAsync(attempt, call, function))
                )
                .ConfigureAwait(false);
            hasReturned = true;
            done = record();
            if (!await journal.WriteAsync(done, commit: attempt.Commit).ConfigureAwait(false))
            {
                throw new InvalidOperationException(
                    "The record of the step has changed while the step ran. Nothing was written."
                );
            }
        }
        catch (Exception refusal)
            when (hasReturned
                && (done is null || refusal is LoomException)
                && JobValues.WhyNotStored(refusal) is { } why
            )
        {
            // A mistake, which no further attempt mends. The step has done its work, so an undo must not pass it.
            string error = JobRecord.Cut($"Its result {why}");
            await journal
                .WriteAsync(held.Record.EndsAs is null ? attempt.Begun with { Error = error } : failed(error, null))
                .ConfigureAwait(false);
            if (held.Record.EndsAs is null)
            {
                throw;
            }
        }
        catch (Exception exception) when (!hasReturned || (done is not null && attempt.Commit is not null))
        {
            if (
                held.Token.IsCancellationRequested
                || run.Stop.IsCancellationRequested
                || JobValues.IsForOtherVersion(exception)
            )
            {
                run.Halt(null, exception);
                return false;
            }

            JobInfo info = held.Record.ToInfo(held.Keys.Queue, held.Id) with
            {
                Attempts = number,
                MaxAttempts = call?.Options.MaxAttempts ?? held.Record.MaxAttempts,
            };
            held.Worker.Log.StepFailed(
                exception,
                number,
                attempt.IsUndo ? "undo" : "step",
                attempt.Name,
                held.Id,
                info.Queue
            );
            string error = JobRecord.Cut(exception is FailedByStepException ? exception.Message : exception.ToString());
            await journal.WriteAsync(failed(error, held.Worker.RetryAt(info, exception))).ConfigureAwait(false);
        }

        if (held.Store.Time is IWorkerFaults { KillsAfterEachStep: true })
        {
            held.Drop();
        }

        return true;
    }

    private async Task<T> ShowIfSlowAsync<T>(Attempt attempt, Task<T> running)
    {
        await ((Task)running.WaitAsync(ShownAfter, held.Store.Time)).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing
        );

        // Only once: a write counts as progress, and this step may be what kills its workers (J4).
        StepRecord? shown = running.IsCompleted ? attempt.Begun : journal.Entries.Find(attempt.Begun.Key);
        if (shown is not { DueAt: null } || (shown.State, shown.Undo) != (attempt.Begun.State, attempt.Begun.Undo))
        {
            // The write of the attempt's end meets the same fault, and acts on it.
            await ((Task)journal.WriteAsync(attempt.Begun)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return await running.ConfigureAwait(false);
    }

    /// <summary>A method of its own, so that the attempt is current only in the user's code.</summary>
    private async Task<T> CallUserAsync<T>(Attempt attempt, StepCall? call, Func<CancellationToken, Task<T>> function)
    {
        if (call?.Context is { } context)
        {
            ExecutionContext.Restore(context);
        }

        Current.Value = attempt;
        if (attempt.Timeout is not { } limit)
        {
            return await function(held.Token).ConfigureAwait(false);
        }

        using CancellationTokenSource over = new(limit, held.Store.Time);
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(held.Token, over.Token);
        try
        {
            return await function(ending.Token).ConfigureAwait(false);
        }
        catch (Exception exception) when (over.IsCancellationRequested)
        {
            throw new TimeoutException($"The attempt took longer than its time limit of {limit}.", exception);
        }
    }

    /// <summary>One run of the function of a step or an undo.</summary>
    internal sealed record Attempt(HandlerRun Run, string Name, bool IsUndo)
    {
        private readonly Lock gate = new();

        /// <summary>Its entry while it runs.</summary>
        public required StepRecord Begun { get; init; }

        public required TimeSpan? Timeout { get; init; }

        public Func<LoomTransaction, Task>? Commit { get; private set; }

        public void Add(Func<LoomTransaction, Task> build)
        {
            lock (gate)
            {
                Func<LoomTransaction, Task>? earlier = Commit;
                Commit = async transaction =>
                {
                    // It belongs to the step: it has the step's idempotency key, and must not wait for the step's end.
                    Current.Value = this;
                    await (earlier?.Invoke(transaction) ?? Task.CompletedTask).ConfigureAwait(false);
                    await build(transaction).ConfigureAwait(false);
                };
            }
        }
    }
}

/// <summary>Ends the attempt of a step whose function has called <see cref="JobContext.FailAsync"/>.</summary>
/// <remarks>Loom alone throws and catches it.</remarks>
internal sealed class FailedByStepException(string error, bool retries) : Exception(error)
{
    public bool Retries => retries;
}
