using AsyncStateTracker = DotNext.Threading.AsyncStateTracker;

namespace Loom.Jobs;

/// <summary>
/// Takes a job back: it cancels the open children, and then undoes what has finished, the last first (J13). Only the
/// handler has the functions that undo. So it runs again on the journal, until it has named the step.
/// </summary>
internal sealed class Undoing(HandlerRun run, Func<Task> handler)
{
    /// <summary>A loop that polls would never end with defaults.</summary>
    private const int MostLeftOut = 20_000;

    private readonly HeldJob held = run.Held;
    private readonly Journal journal = run.Journal;
    private readonly StepCalls calls = run.Calls;

    // Calls without an end: those that a new version has added, or that the job has not passed.
    private readonly List<StepCall> unended = [];
    private int leftOut;
    private string? skipped;
    private Task? running;

    private DateTimeOffset Now => held.Store.Time.GetUtcNow();

    /// <summary>A child that has ended, with all that it may have stored.</summary>
    public static JobRecord ChildOf(StepRecord entry) =>
        JobRecord.Read(entry.Child) with
        {
            Round = entry.ChildRound,
            HasSteps = true,
            HasProgress = true,
        };

    public async Task RunAsync()
    {
        try
        {
            await journal.ReadAsync().ConfigureAwait(false);
            await CancelChildrenAsync().ConfigureAwait(false);
            run.Halt(await UndoAllAsync().ConfigureAwait(false));
        }
        // The run throws it again.
        catch (Exception exception)
        {
            run.HaltFor(exception);
        }

        run.Halt(null, new OperationCanceledException(held.Token));
    }

    /// <summary>Null: the run was cut short.</summary>
    private async Task<RunEnd?> UndoAllAsync()
    {
        // A step whose end was never recorded is the last one.
        List<StepRecord> all =
        [
            .. journal
                .Entries.All.OrderByDescending(entry => (entry.State == JobState.Waiting, entry.Order))
                .ThenBy(entry => entry.Name, StringComparer.Ordinal),
        ];
        if (all.Exists(entry => entry.IsOpenChild))
        {
            return RunEnd.Waiting("its children", null, journal.Entries.Revision);
        }

        Queue<StepRecord> due = new(all.Where(entry => entry.AwaitsUndo));
        StepRecord? failed = due.FirstOrDefault(HasFailed);

        // A skip is for the one undo that comes next. Any write of this round shows that it was used.
        skipped = all.TrueForAll(entry => entry.Round < held.Record.SkipsUndoBefore) ? due.FirstOrDefault()?.Key : null;
        while (failed is null && due.TryPeek(out StepRecord? first))
        {
            StepRecord entry = journal.Entries.Find(first.Key)!;
            if (run.IsHalted || run.Stop.IsCancellationRequested)
            {
                return null;
            }

            if (!entry.AwaitsUndo || HasFailed(entry))
            {
                (_, failed) = (due.Dequeue(), entry.AwaitsUndo ? entry : null);
            }
            else if (entry.Kind == JobStepKind.Child)
            {
                await InChunksAsync(SideBySide(due), UndoChildAsync).ConfigureAwait(false);
                return RunEnd.Waiting("the undo of its children", null, journal.Entries.Revision);
            }
            else if (entry.DueAt > Now && entry.Round == held.Record.Round)
            {
                return RunEnd.Waiting($"the undo of the {entry.Subject}", entry.DueAt, journal.Entries.Revision);
            }
            else if (entry.Key == skipped)
            {
                await journal
                    .WriteAsync(
                        entry with
                        {
                            Undo = JobUndoState.Done,
                            UndoneAt = Now,
                            Error = "A caller has skipped the undo.",
                        }
                    )
                    .ConfigureAwait(false);
            }
            else
            {
                // A step must not run with the default of another.
                StepCall? call = await ReachAsync(entry).ConfigureAwait(false);
                call = entry.State == JobState.Done || leftOut == 0 ? call : null;
                await new StepWork(run).UndoAsync(entry, call, Unknown(entry, call)).ConfigureAwait(false);
            }
        }

        // A child that has failed and undone itself leaves the other steps of its parent as they were.
        bool isUndone = journal.Entries.All.Exists(entry =>
            entry is { Undo: JobUndoState.Done } and ({ State: JobState.Done } or { Kind: JobStepKind.Step })
        );
        return failed is not null
            ? RunEnd.PutAside(
                $"The undo of the {failed.Subject} has failed. A retry repeats only the undo. If you undo it by hand, skip it. {failed.Error}",
                true
            )
            : new("undone", (job, now) =>
                job.Ended(job.EndsAs!.Value, now) with
                {
                    HasUndo = false,
                    IsUndone = isUndone,
                }
            );
    }

    /// <summary>The last children, as far as each was called before any of them had ended. None rests on another.</summary>
    private static IEnumerable<StepRecord> SideBySide(IEnumerable<StepRecord> lastFirst)
    {
        long lastCalled = 0;
        foreach (
            StepRecord child in lastFirst.TakeWhile(one =>
                one.Kind == JobStepKind.Child && one.Order.Revision > lastCalled
            )
        )
        {
            lastCalled = Math.Max(lastCalled, child.CalledAt);
            yield return child;
        }
    }

    private static async Task InChunksAsync(IEnumerable<StepRecord> entries, Func<StepRecord, Task> change)
    {
        foreach (StepRecord[] some in entries.Chunk(SharedEntries.MostInEntry))
        {
            await Task.WhenAll(some.Select(change)).ConfigureAwait(false);
        }
    }

    private bool HasFailed(StepRecord entry) => entry.Undo == JobUndoState.Failed && entry.Round == held.Record.Round;

    private Task UndoChildAsync(StepRecord entry) =>
        journal.EnqueueAsync(
            entry with
            {
                Undo = JobUndoState.Running,
            },
            ChildOf(entry).Revived(Now) with
            {
                EndsAs = JobState.Cancelled,
                OrderKey = null,
                SkipsUndoBefore = entry.Key == skipped ? entry.ChildRound + 1 : 0,
            },
            []
        );

    private async Task CancelChildrenAsync()
    {
        while (
            journal.Entries.All.FindAll(entry =>
                entry is { Kind: JobStepKind.Child, State: JobState.Waiting, IsCancelled: false }
            )
                is [_, ..] open
        )
        {
            await InChunksAsync(open, CancelAsync).ConfigureAwait(false);
            await journal.ReadAsync().ConfigureAwait(false);
        }
    }

    /// <summary>If the child changes meanwhile, nothing is written. The caller tries again.</summary>
    private async Task CancelAsync(StepRecord entry)
    {
        (JobKeys keys, string id) = (journal.KeysOf(entry), journal.ChildId(entry.Name));
        JobReads reads = new(JobReads.RunnerOf(held.Store, ReadConsistency.AtLeast(new(entry.ModRevision))), keys);
        (StoredJob? child, _, _) = await reads.JobAsync(id, [], held.Token).ConfigureAwait(false);
        entry = entry with { IsCancelled = true };
        await (
            child is { Record: { IsOpen: true } record } && record.Nonce == JobRecord.Read(entry.Child).Nonce
                ? journal.WriteAsync(
                    entry,
                    [child.Unchanged],
                    [.. JobWrites.Move(keys, id, child, record.Stopping(JobState.Cancelled), Now)]
                )
                : journal.WriteAsync(
                    entry with
                    {
                        State = JobState.Dead,
                        MayFail = false,
                        Error = "The child's record is lost.",
                    },
                    [journal.HasNoOutcome(entry)]
                )
        ).ConfigureAwait(false);
    }

    /// <summary>Runs the handler until it asks for a step. Null: it does not. No step begins meanwhile.</summary>
    private async Task<StepCall?> ReachAsync(StepRecord wanted)
    {
        if (running is null)
        {
            run.Follow(running = HandlerRun.StartAsync(handler));
        }

        for (bool wasQuiet = false; ; )
        {
            AsyncStateTracker.Token seen = calls.Changed.CurrentState;
            while (calls.TakeFresh() is { } fresh)
            {
                Examine(fresh);
            }

            if (calls.Find(wanted) is { } call)
            {
                return call;
            }

            if (calls.TryDeliver(out _) || (wasQuiet && TryLeaveOut(wanted)))
            {
                continue;
            }

            if (running.IsCompleted)
            {
                return running.Exception?.InnerException is { } thrown && JobValues.IsForOtherVersion(thrown)
                    ? throw thrown
                    : null;
            }

            // A branch may await something that is no step.
            Task changed = calls.Changed.WaitNextAsync(seen, held.Token).AsTask();
            await changed
                .WaitAsync(calls.HasOpen ? StepCalls.LateCallTimeout : Timeout.InfiniteTimeSpan)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            held.Token.ThrowIfCancellationRequested();
            wasQuiet |= !changed.IsCompleted;
            if (!changed.IsCompleted && !calls.StopAwaitingCalls() && !TryLeaveOut(wanted))
            {
                return null;
            }
        }
    }

    /// <summary>
    /// A call that a new version has added may stand before the wanted step. One that came after that step's end does not.
    /// It may also be a call beside it, so the other branches get their time first.
    /// </summary>
    private bool TryLeaveOut(StepRecord wanted)
    {
        int place = unended.FindIndex(call =>
            call.After.CompareTo(wanted.Order) < 0
            && (journal.Entries.Find(call.Key)?.After ?? default).CompareTo(wanted.Order) < 0
        );
        if (place < 0 || leftOut++ >= MostLeftOut)
        {
            return false;
        }

        StepCall added = unended[place];
        unended.RemoveAt(place);
        calls.LeaveOut(added);
        return true;
    }

    private void Examine(StepCall call)
    {
        if (journal.Entries.Find(call.Key) is { HasEnded: true } entry)
        {
            calls.NoteEnded(call, entry);
        }
        else
        {
            unended.Add(call);
        }
    }

    private Exception Unknown(StepRecord entry, StepCall? call)
    {
        if (entry.State != JobState.Done && leftOut > 0)
        {
            return new FailedByStepException(
                $"The {entry.Subject} may have done its work, and this version cannot run it again for its result. Check what it has done.",
                retries: false
            );
        }

        Exception? thrown = running?.Exception?.InnerException;
        string defaults = leftOut > 0 ? "Calls that the job has not finished gave their defaults. " : "";
        return new InvalidOperationException(
            call is not null
                ? $"The {entry.Subject} has no undo in this version. Deploy a version that has it."
                : $"The handler has not come to the {entry.Subject}, so its undo is unknown. "
                    + (
                        thrown is null
                            ? "Deploy a version that has this step."
                            : $"{defaults}Mend what the handler has thrown: {thrown.Message}"
                    ),
            thrown
        );
    }
}
