namespace Loom.Jobs;

/// <summary>
/// Says what a retry must withdraw from a journal so that the workflow goes on from where it has stopped, or why it
/// must not go on (rule J13).
/// </summary>
/// <remarks>
/// <para>A replay delivers each recorded failure again. So a retry withdraws the failure or the cancel that has ended the
/// workflow, and the next replay finds that call open. No finished step is withdrawn, so none runs again.</para>
/// <para>The workflow may have reacted to that failure, for example with a refund in a <c>catch</c> block. Going on would
/// then ship the goods after the refund. Loom cannot tell a refund from a harmless mail, so each step of such a
/// <i>reaction</i> refuses the retry, until a caller declares it harmless. An undone step always refuses it.</para>
/// <para>A reaction is a call in a clean-up after the failure, or a call that the workflow has made on receiving the
/// failure or the result of another reaction. That misses a step in a <c>catch</c> around <c>Task.WhenAll</c> that is in
/// no clean-up. The next replay does not make that recorded call, which parks the job before any step runs (rule
/// J12).</para>
/// </remarks>
internal sealed class RetryPlan
{
    private readonly Replay replay;
    private readonly HashSet<StepCall> reactions = [];

    // The failures and the cancel to withdraw, in that order.
    private readonly List<StepRecord> ends;

    private RetryPlan(Replay replay, Branch scope, StepRecord? failed, StepRecord? cancel)
    {
        this.replay = replay;
        Failed = failed;
        StepRecord[] causes = [.. new[] { failed, cancel }.OfType<StepRecord>()];
        FindReactions(scope, causes);
        ends =
            causes.Length == 0 ? [] : [.. UnansweredFailures(scope).ExceptBy([failed?.Key], one => one.Key), .. causes];
    }

    /// <summary>The entry whose failure has ended the workflow or the clean-up, or null if none has.</summary>
    public StepRecord? Failed { get; }

    /// <summary>The failures on which the workflow has not continued.</summary>
    public IEnumerable<StepRecord> Failures => ends.Where(entry => entry.State == JobState.Dead);

    /// <summary>Why the job can never go on, or null if no finished step of it or of its children was undone.</summary>
    public string? UndoneStep =>
        replay.Entries.All.Find(entry => entry.HasBegunUndo) is { } undone ? WhyUndone(undone) : UndoneChild;

    /// <summary>Why a child that would run again can never go on, or null if there is no such child.</summary>
    public string? UndoneChild => ChildRefusal(isUndone: true);

    /// <summary>Why the job may go on only if a caller declares its reaction harmless, or null if it has none.</summary>
    public string? Reaction =>
        ReactionSteps.FirstOrDefault() is { } first
            ? $"After it had stopped, it has run the {first.Subject}{More(ReactionSteps.Count() - 1)}, which may have reversed earlier steps."
            : ChildRefusal(isUndone: false);

    private IEnumerable<StepRecord> ReactionEntries =>
        reactions
            .Where(call => !call.IsBookkeeping)
            .OrderBy(call => call.Number)
            .Select(EntryOf)
            .OfType<StepRecord>()
            .Where(entry => !entry.IsLeftOver);

    private IEnumerable<StepRecord> ReactionSteps =>
        ReactionEntries.Where(entry => entry.Kind is JobStepKind.Step or JobStepKind.Child);

    public static string WhyUndone(StepRecord undone) => $"The undo of its {undone.Subject} has run.";

    /// <summary>Returns the plan for a workflow that has thrown, or has received the cancel of its job.</summary>
    public static RetryPlan OfJob(Replay replay)
    {
        Branch root = replay.Branches.Root;
        bool hasFailed = WorkflowFaults.Has<JobFailedException>(replay.Thrown);
        StepRecord? failed = hasFailed ? replay.EntryOf(replay.Thrown!, root) : null;
        StepRecord? cancel = replay.CancelledAt is null ? null : replay.Entries.Find(StepRecord.CancelKey);
        return new(replay, root, failed, cancel);
    }

    /// <summary>Returns the plan for the call that stands for a failed clean-up.</summary>
    public static RetryPlan OfCleanUp(Replay replay, StepCall cleanUp) =>
        new(replay, cleanUp.FailedBranch!, cleanUp.FailedEntry, cancel: null);

    /// <summary>Returns whether the retry that has revived <paramref name="job"/> may go on.</summary>
    /// <remarks>A caller's declaration covers only the reaction that it could see, and none that has run since.</remarks>
    public bool Allows(JobRecord job) =>
        UndoneStep is null
        && (Reaction is null || (job.IgnoresCleanUp && ReactionSteps.All(entry => entry.Round < job.Revival)));

    /// <summary>
    /// Withdraws the ends that were recorded before the retry in <paramref name="round"/>. The entries of the reaction
    /// stay, and are marked first, so that a replay after a crash does not miss them.
    /// </summary>
    public async Task WithdrawAsync(Journal journal, int round)
    {
        await journal
            .WriteAllAsync([.. ReactionEntries.Select(entry => entry with { IsLeftOver = true })])
            .ConfigureAwait(false);
        await journal
            .WriteAllAsync([.. ends.Where(entry => entry.Round < round).Select(entry => entry.Withdrawn())])
            .ConfigureAwait(false);
    }

    private static string More(int count) => count == 0 ? "" : $" and {count} more";

    private StepRecord? EntryOf(StepCall call) => replay.Entries.Find(call.Key);

    private void FindReactions(Branch scope, StepRecord[] causes)
    {
        if (causes.Length == 0)
        {
            return;
        }

        StepOrder first = causes.Min(cause => cause.Order);
        HashSet<StepOrder> turns = [.. causes.Select(cause => cause.Order)];
        foreach (StepCall call in scope.Calls)
        {
            bool isLaterCleanUp = call.Branch.CleanUpDepth > scope.CleanUpDepth && call.After.CompareTo(first) >= 0;
            if (isLaterCleanUp || turns.Contains(call.After))
            {
                reactions.Add(call);
                if (EntryOf(call) is { HasEnded: true } entry && !call.IsWithdrawn)
                {
                    turns.Add(entry.Order);
                }
            }
        }
    }

    /// <summary>
    /// Returns the failures after which the workflow has made no call but its reaction, such as the others of a
    /// <c>Task.WhenAll</c>. Nothing recorded depends on them, so those steps get their attempts again too.
    /// </summary>
    private IEnumerable<StepRecord> UnansweredFailures(Branch scope)
    {
        StepCall[] own = [.. scope.Calls.Where(call => !reactions.Contains(call))];
        StepOrder lastCall = own.Where(call => !call.IsBookkeeping && EntryOf(call) is not null)
            .Select(call => call.After)
            .DefaultIfEmpty()
            .Max();
        return own.Where(call => call.Branch.CleanUpDepth == scope.CleanUpDepth)
            .Select(EntryOf)
            .OfType<StepRecord>()
            .Where(entry => entry is { State: JobState.Dead, HasEnded: true } && entry.Order.CompareTo(lastCall) > 0);
    }

    /// <summary>Returns why a child that would run again refuses that, or null if none does.</summary>
    private string? ChildRefusal(bool isUndone)
    {
        HashSet<string> failed = [.. ends.Select(entry => entry.Key)];
        HashSet<StepCall> stopped = [.. reactions.SelectMany(call => call.Targets ?? [])];
        bool RunsAgain(StepRecord child) =>
            failed.Contains(child.Key)
            || (!child.HasEnded && replay.Find(child) is { } call && (!call.IsWithdrawn || stopped.Contains(call)));

        StepRecord? refusing = replay.Entries.All.Find(entry =>
            entry.RetryRefusal is not null && (entry.Undo == JobUndoState.Done) == isUndone && RunsAgain(entry)
        );
        return refusing is null ? null : $"Its {refusing.Subject} cannot go on. {refusing.RetryRefusal}";
    }
}
