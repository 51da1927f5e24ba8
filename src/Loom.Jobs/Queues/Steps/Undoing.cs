namespace Loom.Jobs;

/// <summary>
/// Runs the undos of a job whose workflow has ended, the last step first (J13). Only the workflow has the functions that
/// undo, so they come from its replay.
/// </summary>
internal sealed class Undoing(JobContext job, Journal journal, Replay replay, StepRunner runner)
{
    private readonly HeldJob held = job.Held;

    // The key of the one undo that a caller has asked to skip.
    private string? skipped;

    private DateTimeOffset Now => held.Store.Time.GetUtcNow();

    /// <summary>Returns how the claim ends, or null if the worker stops or has lost the job.</summary>
    /// <param name="maySkip">False if the caller's last skip was for something else.</param>
    public async Task<RunEnd?> RunAsync(bool maySkip)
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
        if (due.FirstOrDefault(HasFailed) is { } failed)
        {
            return PutAside(failed);
        }

        // Any write of this round shows that the skip was used.
        if (maySkip && all.TrueForAll(entry => entry.Round < held.Record.SkipsUndoBefore))
        {
            // An undo that kills its workers has no recorded failure. It is the one that comes next.
            StepRecord? asked = due.FirstOrDefault(entry => entry.Undo == JobUndoState.Failed) ?? due.FirstOrDefault();
            skipped = asked?.Key;
            if (asked is { Kind: JobStepKind.Child } && asked != due.Peek())
            {
                // A child has failed to undo itself while later steps of this job ran.
                due = new([asked]);
            }
        }

        while (due.Count > 0)
        {
            if (held.Token.IsCancellationRequested || job.WorkerStop.IsCancellationRequested)
            {
                return null;
            }

            if (await UndoFirstAsync(due).ConfigureAwait(false) is { } end)
            {
                return end;
            }
        }

        // A child that has failed and undone itself leaves the other steps of its parent as they were.
        bool isUndone = journal.Entries.All.Exists(entry =>
            entry is { Undo: JobUndoState.Done } and ({ State: JobState.Done } or { Kind: JobStepKind.Step })
        );
        return RunEnd.Undone(isUndone);
    }

    public static RunEnd PutAside(StepRecord failed) =>
        RunEnd.PutAside(
            $"The undo of the {failed.Subject} has failed. A retry repeats only the undo. If you undo it by hand, skip it. {failed.Error}",
            hasUndo: true
        );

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

    /// <summary>Does the next thing for the first entry. Returns how the claim ends, or null if it can go on.</summary>
    private async Task<RunEnd?> UndoFirstAsync(Queue<StepRecord> due)
    {
        StepRecord entry = journal.Entries.Find(due.Peek().Key)!;
        if (!entry.AwaitsUndo)
        {
            due.Dequeue();
        }
        else if (HasFailed(entry))
        {
            return PutAside(entry);
        }
        else if (entry.Kind == JobStepKind.Child)
        {
            foreach (StepRecord[] some in SideBySide(due).Chunk(SharedEntries.MostInEntry))
            {
                await Task.WhenAll(some.Select(UndoChildAsync)).ConfigureAwait(false);
            }

            return RunEnd.Waiting("the undo of its children", null, journal.Entries.Revision);
        }
        else if (entry.DueAt > Now && entry.Undo == JobUndoState.Running && entry.Round == held.Record.Round)
        {
            return RunEnd.Waiting($"the undo of the {entry.Subject}", entry.DueAt, journal.Entries.Revision);
        }
        else if (entry.Key == skipped)
        {
            StepRecord done = entry with
            {
                Undo = JobUndoState.Done,
                UndoneAt = Now,
                Error = "A caller has skipped the undo.",
            };
            await journal.WriteStepAsync(done, null).ConfigureAwait(false);
        }
        else
        {
            await runner.UndoAsync(entry, replay.Find(entry)).ConfigureAwait(false);
        }

        return null;
    }

    private bool HasFailed(StepRecord entry) => entry.Undo == JobUndoState.Failed && entry.Round == held.Record.Round;

    private Task UndoChildAsync(StepRecord entry)
    {
        JobRecord child = entry.ChildRecord().Revived(Now) with
        {
            EndsAs = JobState.Cancelled,
            Termination = held.Record.Termination,
            OrderKey = null,
            SkipsUndoBefore = entry.Key == skipped ? entry.ChildRound + 1 : 0,
        };
        return journal.EnqueueAsync(entry with { Undo = JobUndoState.Running }, child, []);
    }
}
