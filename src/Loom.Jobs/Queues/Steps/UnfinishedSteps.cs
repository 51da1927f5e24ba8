namespace Loom.Jobs;

/// <summary>
/// Finds the steps that a job leaves behind although they have begun, and are neither finished nor undone.
/// </summary>
/// <remarks>
/// A refund may wait for its next attempt when the job is cancelled, or a race may interrupt a payment that has no undo.
/// The workflow never learns what became of such a step, so a person must (rule J18).
/// </remarks>
internal static class UnfinishedSteps
{
    private const int MaxNamed = 5;

    /// <summary>Returns the report for the record of a job that ends, or null if no step is unfinished.</summary>
    /// <param name="entries">The job's journal.</param>
    /// <param name="replay">The workflow's calls, or null if the job ends without a worker.</param>
    /// <param name="hidden">Failures that the job's end does not show, because it ends as cancelled.</param>
    public static string? Describe(List<StepRecord> entries, Replay? replay, IEnumerable<StepRecord>? hidden = null)
    {
        if (entries.TrueForAll(static entry => entry is { State: JobState.Done, Unfinished: null }))
        {
            return null;
        }

        HashSet<string> failed = [.. hidden?.Select(entry => entry.Key) ?? []];
        List<StepRecord> steps = entries.FindAll(entry => IsUnfinished(entry, replay, failed));
        if (steps.Count > 0)
        {
            IEnumerable<string> names = steps.Select(step => $"'{step.Name}'").Order(StringComparer.Ordinal);
            string named = string.Join(", ", names.Take(MaxNamed));
            string more = steps.Count > MaxNamed ? $" and {steps.Count - MaxNamed} more" : "";
            return steps.Count == 1
                ? $"The step {named} has begun, and is neither finished nor undone."
                : $"The steps {named}{more} have begun, and are neither finished nor undone.";
        }

        return entries.Find(entry => entry.Unfinished is not null) is { } other
            ? $"In the {other.Subject}: {other.Unfinished}"
            : null;
    }

    private static bool IsUnfinished(StepRecord entry, Replay? replay, HashSet<string> hidden)
    {
        if (entry is not { Kind: JobStepKind.Step, State: not JobState.Done, Undo: not JobUndoState.Done })
        {
            return false;
        }

        StepCall? call = replay?.Find(entry);
        bool isSeenFailure = entry.State == JobState.Dead && call?.IsWithdrawn != true && !hidden.Contains(entry.Key);
        bool isDeclared = call?.Options.MayStayUnfinished == true || replay?.IsDropped(entry.Name) == true;
        return !isSeenFailure && !isDeclared;
    }
}
