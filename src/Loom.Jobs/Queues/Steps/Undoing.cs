namespace Loom.Jobs;

/// <summary>
/// Runs the undos (compensations) of a stopped job whose workflow has ended, in the reverse order of its steps
/// (rule J13).
/// </summary>
/// <remarks>
/// <para>An undo is a function, and cannot be stored. So the workflow is replayed first, and the undos come from its
/// calls. A child is undone by enqueueing it again as cancelled, so that it undoes its own steps. The invariants
/// are:</para>
/// <list type="bullet">
/// <item>No undo starts while a child is open.</item>
/// <item>The end of each undo is recorded before the undo of an earlier step starts, so another worker can continue.
/// Only children that ran in parallel are undone in parallel.</item>
/// <item>An undo that has failed for good stops the undos of all earlier steps, until a caller retries or skips
/// it.</item>
/// </list>
/// </remarks>
internal sealed class Undoing(JobContext job, Journal journal, Replay replay, StepRunner runner)
{
    private readonly HeldJob held = job.Held;

    // The key of the one undo that a caller has asked to skip.
    private string? skipped;

    private DateTimeOffset Now => held.Store.Time.GetUtcNow();

    /// <summary>
    /// Runs the undos (compensations) of the job's steps until all are done, one has failed for good, or the job must
    /// wait.
    /// </summary>
    /// <param name="maySkip">
    /// False if the caller's last skip was meant for a clean-up step, and so not for an undo.
    /// </param>
    /// <returns>How the claim ends, or null if the worker is stopping or has lost the job.</returns>
    public async Task<RunEnd?> RunAsync(bool maySkip)
    {
        // A step whose end was never recorded counts as the last one, and so is undone first.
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

        // A skip applies once. Any entry that was written since it was requested shows that it was used.
        if (maySkip && all.TrueForAll(entry => entry.Round < held.Record.SkipsUndoBefore))
        {
            // An undo that kills its workers has no recorded failure. In that case, the skip means the next undo.
            StepRecord? asked = due.FirstOrDefault(entry => entry.Undo == JobUndoState.Failed) ?? due.FirstOrDefault();
            skipped = asked?.Key;
            if (asked is { Kind: JobStepKind.Child } && asked != due.Peek())
            {
                // A child has failed to undo itself while later steps of this job ran. Only that child is handled in
                // this run.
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

        // A child that has failed and undone itself does not count, because it leaves the other steps of its parent as
        // they were.
        bool isUndone = journal.Entries.All.Exists(entry =>
            entry is { Undo: JobUndoState.Done } and ({ State: JobState.Done } or { Kind: JobStepKind.Step })
        );
        return RunEnd.Undone(isUndone);
    }

    /// <summary>
    /// Returns the outcome that marks the job as dead, because the undo of this step or child has failed for good.
    /// </summary>
    public static RunEnd PutAside(StepRecord failed) =>
        RunEnd.PutAside(
            $"The undo of the {failed.Subject} has failed. A retry repeats only the undo. If you undo it by hand, skip it. {failed.Error}",
            hasUndo: true
        );

    /// <summary>
    /// Returns the children at the start of <paramref name="lastFirst"/> that can be undone in parallel. Each of them
    /// was called before any of them had ended, so none depends on another's result.
    /// </summary>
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

    /// <summary>
    /// Takes the next action for the first step or child in <paramref name="due"/> that needs an undo. Returns the
    /// outcome with which the worker gives up the job, or null if the caller can continue.
    /// </summary>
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
