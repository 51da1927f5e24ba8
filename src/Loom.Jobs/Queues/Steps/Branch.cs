namespace Loom.Jobs;

/// <summary>
/// A part of a running workflow that can be stopped by itself: the whole workflow, a function that it has given to a
/// race or a fan-out, or a clean-up. Each call belongs to the branch in which the workflow has made it.
/// </summary>
/// <remarks>
/// Branches form a tree. A stop reaches all branches below the stopped one, but never enters a clean-up (rule J13).
/// Nothing of this is stored, because each replay builds the same tree.
/// </remarks>
internal sealed class Branch(Branch? parent, bool isCleanUp = false)
{
    /// <summary>In how many clean-ups this branch lies, counting itself.</summary>
    public int CleanUpDepth { get; } = (parent?.CleanUpDepth ?? 0) + (isCleanUp ? 1 : 0);

    /// <summary>Whether this branch is a clean-up or lies in one, so that a cancel of the job does not stop it.</summary>
    public bool IsInCleanUp => CleanUpDepth > 0;

    /// <summary>Why this branch may make no more calls, or null if it may.</summary>
    public string? StopReason
    {
        get => field ?? StoppedWith?.StopReason;
        set;
    }

    /// <summary>
    /// Whether the steps and children that were running when this branch was stopped have ended, so that its code may
    /// receive the cancel and clean up.
    /// </summary>
    public bool IsDrained
    {
        get => field || StoppedWith?.IsDrained == true;
        set;
    }

    /// <summary>Whether a call that this branch was awaiting has thrown the cancel.</summary>
    public bool HasReceivedCancel { get; set; }

    /// <summary>
    /// The position, in the order of the workflow's results, at which a step, a clean-up or a race has returned to this branch
    /// although the branch was stopped meanwhile. The code that continues there cannot know of the stop yet.
    /// </summary>
    public StepOrder? ResumedAt { get; set; }

    /// <summary>How many clean-ups, races and fan-outs are running in this branch and in those below it.</summary>
    public int Nested { get; private set; }

    /// <summary>All calls that were made in this branch and in those below it, in their order.</summary>
    public List<StepCall> Calls { get; } = [];

    private Branch? StoppedWith => isCleanUp ? null : parent;

    public JobCanceledException NewCancel() => new(StopReason!) { IsOfStoppedBranch = true };

    public void Add(StepCall call)
    {
        Calls.Add(call);
        parent?.Add(call);
    }

    /// <summary>Adds to <see cref="Nested"/> of this branch and of all that it lies in.</summary>
    public void CountNested(int change)
    {
        Nested += change;
        parent?.CountNested(change);
    }
}
