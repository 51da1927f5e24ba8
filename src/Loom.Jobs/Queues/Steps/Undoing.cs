namespace Loom.Jobs;

/// <summary>
/// Runs the undos (compensations) of a stopped job whose workflow has ended, or of the calls that a race or a fan-out
/// has interrupted, in the reverse order of their steps (rule J13).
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
internal sealed class Undoing(JobContext job, Journal journal, Func<StepRecord, StepCall?> callOf, StepRunner runner)
{
    private readonly HeldJob held = job.Held;

    // The key of the one undo that a caller has asked to skip.
    private string? skipped;

    // Whether these are the undos of a race or a fan-out, after which the workflow continues.
    private bool isForStop;

    private DateTimeOffset Now => held.Store.Time.GetUtcNow();

    /// <summary>Runs the undos of all steps and children of the job.</summary>
    /// <returns>Why some have not run, or null if all are done.</returns>
    public async Task<UndoHalt?> UndoJobAsync()
    {
        List<StepRecord> all = journal.Entries.All;
        Queue<StepRecord> due = LastFirst(all);

        // A skip applies once. Any entry that was written since it was requested shows that it was used.
        if (all.TrueForAll(entry => entry.Round < held.Record.SkipsUndoBefore && !journal.IsSkipped(entry)))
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

        return await RunAsync(all, due).ConfigureAwait(false);
    }

    /// <summary>Runs the undos of the calls that were open when a race or a fan-out stopped their branches.</summary>
    /// <returns>Why some have not run, or null if all are done.</returns>
    public Task<UndoHalt?> UndoInterruptedAsync(StepCall stop)
    {
        isForStop = true;
        List<StepRecord> all = [.. stop.Targets!.Select(call => journal.Entries.Find(call.Key)).OfType<StepRecord>()];
        Queue<StepRecord> due = LastFirst(all);
        if (journal.IsSkipped(journal.Entries.Find(stop.Key)))
        {
            skipped = due.FirstOrDefault(entry =>
                entry.Undo == JobUndoState.Failed && entry.Round < held.Record.SkipsUndoBefore
            )?.Key;
        }

        return RunAsync(all, due);
    }

    /// <summary>Returns the entries that need an undo. One whose end was never recorded counts as the last.</summary>
    private static Queue<StepRecord> LastFirst(List<StepRecord> all) =>
        new(
            all.Where(entry => entry.AwaitsUndo)
                .OrderByDescending(entry => (entry.State == JobState.Waiting, entry.Order))
                .ThenBy(entry => entry.Name, StringComparer.Ordinal)
        );

    private static UndoHalt Failed(StepRecord failed) =>
        new(
            $"The undo of the {failed.Subject} has failed. A retry repeats only the undo. If you undo it by hand, skip it. {failed.Error}",
            HasFailed: true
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

    private async Task<UndoHalt?> RunAsync(List<StepRecord> all, Queue<StepRecord> due)
    {
        if (all.Exists(entry => entry.IsOpenChild))
        {
            return new UndoHalt("its children");
        }

        UndoHalt? halt = due.FirstOrDefault(HasFailed) is { } failed ? Failed(failed) : null;
        while (halt is null && due.Count > 0)
        {
            held.Token.ThrowIfCancellationRequested();
            job.WorkerStop.ThrowIfCancellationRequested();
            halt = await UndoFirstAsync(due).ConfigureAwait(false);
        }

        return halt;
    }

    /// <summary>
    /// Takes the next action for the first step or child in <paramref name="due"/> that needs an undo. Returns why
    /// the undos must wait, or null if the caller can continue.
    /// </summary>
    private async Task<UndoHalt?> UndoFirstAsync(Queue<StepRecord> due)
    {
        StepRecord entry = ToUndo(journal.Entries.Find(due.Peek().Key)!);
        if (!entry.AwaitsUndo)
        {
            due.Dequeue();
        }
        else if (HasFailed(entry))
        {
            return Failed(entry);
        }
        else if (entry.Kind == JobStepKind.Child)
        {
            foreach (StepRecord[] some in SideBySide(due).Chunk(SharedEntries.MostInEntry))
            {
                await Task.WhenAll(some.Select(ToUndo).Select(UndoChildAsync)).ConfigureAwait(false);
            }

            return new UndoHalt("the undo of its children");
        }
        else if (entry.DueAt > Now && entry.Undo == JobUndoState.Running && entry.Round == held.Record.Round)
        {
            return new UndoHalt($"the undo of the {entry.Subject}", entry.DueAt);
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
            await runner.UndoAsync(entry, callOf(entry)).ConfigureAwait(false);
        }

        return null;
    }

    /// <summary>
    /// Returns an entry as its undo stores it. A call that a stop has interrupted is withdrawn with its undo, so that no
    /// replay ever receives a result that no longer holds.
    /// </summary>
    private StepRecord ToUndo(StepRecord entry) =>
        isForStop && entry.State != JobState.Cancelled
            ? entry with
            {
                State = JobState.Cancelled,
                HasLateResult = entry.HasLateResult || entry.State == JobState.Done,
            }
            : entry;

    private bool HasFailed(StepRecord entry) =>
        entry.Undo == JobUndoState.Failed && (entry.Round == held.Record.Round || AwaitsRetry(entry));

    /// <summary>Returns whether the job runs again only for a cancel, or for the skip of something else.</summary>
    private bool AwaitsRetry(StepRecord failed) =>
        isForStop
        && failed.Round >= held.Record.RetryRound
        && failed.Key != skipped
        && held.Record.Termination == JobTermination.None;

    private async Task UndoChildAsync(StepRecord entry)
    {
        journal.RequireCalled(entry, callOf(entry));
        JobRecord child = entry.ChildRecord().Revived(Now) with
        {
            EndsAs = JobState.Cancelled,
            Termination = held.Record.Termination,
            OrderKey = null,
            RetryRound =
                entry.Undo == JobUndoState.Failed && entry.Round < held.Record.RetryRound ? entry.ChildRound + 1 : 0,
            SkipsUndoBefore = entry.Key == skipped ? entry.ChildRound + 1 : 0,
        };
        await journal.EnqueueAsync(entry with { Undo = JobUndoState.Running }, child, []).ConfigureAwait(false);
    }
}

/// <summary>Why the undos of a job or of a stop cannot continue now.</summary>
/// <param name="Text">What they wait for, or the error if one has failed.</param>
/// <param name="Due">When the next attempt of an undo is due, or null if they wait for a child or a person.</param>
/// <param name="HasFailed">Whether an undo has failed for good.</param>
internal sealed record UndoHalt(string Text, DateTimeOffset? Due = null, bool HasFailed = false);
