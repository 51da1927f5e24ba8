using AsyncStateTracker = DotNext.Threading.AsyncStateTracker;

namespace Loom.Jobs;

// What a run does for a job that is stopped or retried, or whose clean-up has failed (rule J13).
internal sealed partial class WorkflowRun
{
    /// <summary>Runs a replay as far as it gets, for a caller that can continue even if the workflow blocks.</summary>
    private static Task<bool> AdvanceDespiteBugsAsync(Replay one) =>
        BlockedWorkflow.WatchAsync(Task.Run(() => one.Advance(limit: null)), () => one);

    private async Task<State> StopAsync()
    {
        await held.Worker.Queue.StopChildrenAsync(held.Id, Record, held.Token).ConfigureAwait(false);
        if (Record.Termination == JobTermination.WithoutUndo)
        {
            return EndWith(RunEnd.Stopped.Reporting(UnfinishedSteps.Describe(journal.Entries.All, replay: null)));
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

        List<StepRecord> all = journal.Entries.All;
        RetryPlan plan = RetryPlan.OfJob(replay);
        string? undoneStep = plan.UndoneStep;
        IEnumerable<StepRecord>? hidden = Record.EndsAs == JobState.Cancelled ? plan.Failures : null;
        RunEnd undone = RunEnd
            .Stopped.RefusingRetry(undoneStep ?? plan.Reaction, isUndone: undoneStep is not null)
            .Reporting(UnfinishedSteps.Describe(all, replay, hidden));

        // A cancel leaves the job's last error. That must not say that a refund has failed, if it has succeeded since.
        bool isErrorStale = all.Exists(entry =>
            entry is { State: JobState.Done, Kind: JobStepKind.Step }
            && Record.Error?.Contains(StepRunner.FailureOf("step", entry.Name), StringComparison.Ordinal) == true
        );
        return EndWith(isErrorStale ? undone.Then(static (record, _) => record with { Error = null }) : undone);
    }

    /// <summary>
    /// Decides what happens to a job whose clean-up, or whose undo of an interrupted step, has failed. Unless a caller
    /// has retried it since, the job is dead as soon as its other clean-ups have no more work. Their waits may last for
    /// days, and must not hold the alert back.
    /// </summary>
    private async Task<State> ReportProblemAsync()
    {
        foreach (
            StepCall cleanUp in replay.Open.Bookkeeping.Where(call => IsRetried(call.FailedEntry, Record.RetryRound))
        )
        {
            if (RetryPlan.OfCleanUp(replay, cleanUp) is { Reaction: null, UndoneChild: null })
            {
                return await RetryCleanUpAsync(cleanUp).ConfigureAwait(false);
            }

            StepRecord failed = cleanUp.FailedEntry!;
            cleanUp.Problem =
                $"The clean-up '{cleanUp.Name}' has failed, and cannot be retried, because further steps or undos have run after the failed {failed.Subject}. Clean up by hand, and skip it. {failed.Error}";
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
