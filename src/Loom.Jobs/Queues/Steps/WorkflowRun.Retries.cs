namespace Loom.Jobs;

// What a run does for a job that a caller has retried: it withdraws what has stopped the job, or refuses (rule J13).
internal sealed partial class WorkflowRun
{
    /// <summary>
    /// Returns whether a failure was recorded before the retry in a round, which therefore applies to it.
    /// </summary>
    private static bool IsRetried(StepRecord? failed, int roundOfRetry) =>
        failed is { Undo: not JobUndoState.Failed } && failed.Round < roundOfRetry;

    /// <summary>
    /// Returns whether a later run may still withdraw a failure, as one that <c>Task.WhenAll</c> has not thrown yet. A
    /// replay that has received it must not be cached, because that run may be in another worker.
    /// </summary>
    private bool MayWithdrawFailure()
    {
        int round = Math.Max(Record.Revival, Record.RetryRound);
        return round > 0
            && journal.Entries.All.Exists(entry =>
                entry is { State: JobState.Dead, HasEnded: true } && entry.Round < round
            );
    }

    private async Task<State> WithdrawCancelAsync()
    {
        RetryPlan plan = RetryPlan.OfJob(replay);
        return plan.Allows(Record)
            ? await WithdrawAsync(RetryPlan.OfJob, Record.Round).ConfigureAwait(false)
            : EndWith(RefusedRetry(plan.UndoneStep ?? plan.Reaction!, isUndone: plan.UndoneStep is not null));
    }

    private async Task<State> RetryCleanUpAsync(StepCall cleanUp)
    {
        if (journal.Entries.Find(cleanUp.Key) is { } report)
        {
            await journal.WriteStepAsync(report.Withdrawn(), null).ConfigureAwait(false);
        }

        return await WithdrawAsync(one => RetryPlan.OfCleanUp(one, cleanUp), Record.RetryRound).ConfigureAwait(false);
    }

    /// <summary>
    /// Withdraws the ends that a plan names, and returns the job to its queue. This replay has received them, so only
    /// the next one can go on. The plan is made when no more work is running, so that it has each recorded call.
    /// </summary>
    private async Task<State> WithdrawAsync(Func<Replay, RetryPlan> plan, int roundOfRetry)
    {
        await DrainAsync().ConfigureAwait(false);
        await plan(replay).WithdrawAsync(journal, roundOfRetry).ConfigureAwait(false);
        return EndWith(RunEnd.GivenBack);
    }

    /// <summary>Returns the outcome for a job that must not go on. It is dead, and nothing more is undone.</summary>
    private RunEnd RefusedRetry(string reason, bool isUndone) =>
        RunEnd
            .PutAside($"The job cannot go on. {reason}", hasUndo: journal.Entries.All.Exists(entry => entry.AwaitsUndo))
            .RefusingRetry(reason, isUndone);
}
