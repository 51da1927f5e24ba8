using AsyncStateTracker = DotNext.Threading.AsyncStateTracker;

namespace Loom.Jobs;

// What a run does for a job that is stopped or retried, or whose clean-up has failed (rule J13).
internal sealed partial class WorkflowRun
{
    // The keys of the failures that this run has tried to take back, so that it tries each only once.
    private readonly HashSet<string> triedFailures = [];

    // The failure that the state Retrying takes back, or null if it takes back only the cancel.
    private StepRecord? retried;

    /// <summary>Runs a replay as far as it gets, for a caller that can continue even if the workflow blocks.</summary>
    private static Task<bool> AdvanceDespiteBugsAsync(Replay one) =>
        BlockedWorkflow.WatchAsync(Task.Run(() => one.Advance(limit: null)), () => one);

    private async Task<State> StopAsync()
    {
        await held.Worker.Queue.StopChildrenAsync(held.Id, Record, held.Token).ConfigureAwait(false);
        if (Record.Termination == JobTermination.WithoutUndo)
        {
            return EndWith(RunEnd.Undone(isUndone: false));
        }

        // A workflow that has thrown may have left open calls behind. They need the cancel too, so that the catch and
        // finally blocks around them run.
        if (Record.Termination == JobTermination.WithUndo || replay.Open.Count == 0)
        {
            return State.Undoing;
        }

        if (journal.Entries.All.Exists(entry => entry.IsOpenChild && replay.Find(entry)?.OutlastsCancel != true))
        {
            return EndWith(RunEnd.Waiting("its children", null, journal.Entries.Revision));
        }

        await journal.WriteCancelAsync().ConfigureAwait(false);
        return State.Running;
    }

    private async Task<State> UndoAsync()
    {
        if (await new Undoing(job, journal, replay.Find, runner).UndoJobAsync().ConfigureAwait(false) is { } halt)
        {
            return EndWith(
                halt.HasFailed
                    ? RunEnd.UndoFailed(halt.Text)
                    : RunEnd.Waiting(halt.Text, halt.Due, journal.Entries.Revision)
            );
        }

        if (replay.Refusal is { } refusal && Record.Termination == JobTermination.None)
        {
            StepCall refused = new(JobStepKind.CleanUp, "refused")
            {
                After = replay.Delivered,
                Problem =
                    $"A clean-up may not have run. {refusal} Deploy that and retry the job. If nothing is left to do, skip it.",
            };
            if (!journal.IsSkipped(journal.Entries.Find(refused.Key)))
            {
                return EndWith(await journal.ReportAsync(refused).ConfigureAwait(false));
            }
        }

        // The loser of a race and a child that has undone itself do not count, because they leave the other steps of
        // the job as they were.
        List<StepRecord> all = journal.Entries.All;
        RunEnd undone = RunEnd.Undone(all.Exists(entry => entry is { HasBegunUndo: true, IsLost: false }));

        // A cancel leaves the job's last error. That must not say that a refund has failed, if it has succeeded since.
        bool isErrorStale = all.Exists(entry =>
            entry is { State: JobState.Done, Kind: JobStepKind.Step }
            && Record.Error?.Contains(StepRunner.FailureOf("step", entry.Name), StringComparison.Ordinal) == true
        );
        return EndWith(isErrorStale ? undone.Then(static (record, _) => record with { Error = null }) : undone);
    }

    /// <summary>
    /// Decides what happens to a job whose clean-up, or whose undo of a race, has failed. Unless a caller has retried it
    /// since, the job is dead as soon as its other clean-ups have no more work. Their waits may last for days, and
    /// must not hold the alert back.
    /// </summary>
    private async Task<State> ReportProblemAsync()
    {
        if (replay.Open.Bookkeeping.Exists(call => TryTakeBack(call.FailedEntry, Record.RetryRound)))
        {
            return State.Retrying;
        }

        if (
            replay.Open.All.Any(call =>
                call is { OutlastsCancel: true, Problem: null } and ({ HasEffects: true } or { IsBookkeeping: true })
            )
        )
        {
            return EndWith(Suspension());
        }

        return EndWith(await journal.ReportAsync(replay.Open.Problems.First()).ConfigureAwait(false));
    }

    /// <summary>Chooses a failure for the state Retrying, if a caller has retried the job since it was recorded.</summary>
    private bool TryTakeBack(StepRecord? failed, int roundOfRetry)
    {
        retried = failed;
        return failed is { Undo: not JobUndoState.Failed }
            && failed.Round < roundOfRetry
            && triedFailures.Add(failed.Key);
    }

    /// <summary>
    /// Replays the workflow without the recorded failure or cancel that a retry of the job withdraws, to see whether
    /// the job can continue.
    /// </summary>
    /// <remarks>
    /// That replay must still make all recorded calls. If it does not, the workflow has acted on the failure, for
    /// example with a refund. Continuing would then ship the goods after that refund, so the job starts from the top
    /// instead.
    /// </remarks>
    private async Task<State> RetryAsync()
    {
        await DrainAsync().ConfigureAwait(false);
        List<StepRecord> all = journal.Entries.All;
        Replay again = new(workflow, replay.Version, replay.Job, journal.Entries) { TakenBack = KeysToTakeBack(all) };
        await AdvanceDespiteBugsAsync(again).ConfigureAwait(false);
        if (again.Fault is null && again.Departure() is null)
        {
            // Record this before any work starts, or another worker's replay would fail where this one continues. The
            // ends that have followed from a failure go first, so that none outlives it.
            await WithdrawAsync(
                    all.Where(entry =>
                        entry is { IsBookkeeping: true, State: not JobState.Cancelled } && again.Find(entry) is null
                    )
                )
                .ConfigureAwait(false);
            await WithdrawAsync(all.Where(entry => entry.HasEnded && !again.IsEnd(entry))).ConfigureAwait(false);
            replay = again;
            work = new StepWork(job, journal, runner, running);
            return State.Running;
        }

        if (IsStopping || replay is { Thrown: null, CancelledAt: null })
        {
            StepCall cleanUp = replay.Open.Bookkeeping.Find(call => call.FailedEntry == retried)!;
            cleanUp.Problem =
                $"The clean-up '{cleanUp.Name}' has failed, and cannot be retried, because it has made further calls after the failed {retried!.Subject}. Clean up by hand, and skip it. {retried.Error}";
            return State.Running;
        }

        return all.Exists(entry => entry.AwaitsUndo || entry.IsOpenChild)
            ? State.Concluding
            : EndWith(RunEnd.Restarted);
    }

    private HashSet<string> KeysToTakeBack(List<StepRecord> all)
    {
        HashSet<string> keys = IsStopping ? [] : [StepRecord.CancelKey];
        if (retried is not null)
        {
            // No recorded call depends on a failure that came after the last call. So those steps get their attempts
            // again too.
            StepOrder lastCall = all.Where(entry =>
                    !entry.IsBookkeeping || entry is { Kind: JobStepKind.CleanUp, HasEnded: true }
                )
                .Max(entry => entry.After);
            IEnumerable<StepRecord> later = all.Where(entry =>
                entry.State == JobState.Dead
                && entry.Order.CompareTo(lastCall) > 0
                && replay.Find(entry)?.OutlastsCancel == replay.Find(retried)!.OutlastsCancel
            );
            keys.UnionWith(later.Append(retried).Select(entry => entry.Key));
        }

        return keys;
    }

    private async Task WithdrawAsync(IEnumerable<StepRecord> entries)
    {
        foreach (StepRecord[] some in entries.Chunk(SharedEntries.MostInEntry))
        {
            await Task.WhenAll(some.Select(journal.WithdrawAsync)).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Waits for the workflow's running steps and writes to end. If the job is going to be undone, it interrupts the
    /// steps outside of clean-ups. If the job was stopped, it also stops its children at once.
    /// </summary>
    private async Task DrainAsync()
    {
        bool hasStoppedChildren = false;
        while (true)
        {
            AsyncStateTracker.Token seen = changed.CurrentState;
            running.Collect(replay.Fault is null ? replay : null);
            if (!running.IsActive)
            {
                return;
            }

            if (held.IsStopped || (End is not null && replay.Thrown is not null))
            {
                running.InterruptAll();
                if (!running.OutlastsCancel)
                {
                    // This ends the writes that wait for space in the store.
                    held.Cancel(held.Worker.Options.DrainTimeout);
                }
            }

            if (held.IsStopped && !hasStoppedChildren)
            {
                // The next claim stops the children again, so we can ignore an error here.
                hasStoppedChildren = true;
                Task children = held.Worker.Queue.StopChildrenAsync(held.Id, held.Newest, held.Token);
                await held.Store.DroppedErrors.AwaitAsync(children, "stop the children of a job").ConfigureAwait(false);
            }

            await idle.UntilAsync(seen, null, default).ConfigureAwait(false);
        }
    }
}
