namespace Loom.Jobs;

// How a replay deals with a journal that another version of the workflow has written.
internal sealed partial class Replay
{
    private readonly HashSet<string> dropped = [];

    /// <summary>
    /// Whether the job's journal has an unfinished step, wait or child at this point of the replay that this version of
    /// the workflow has dropped with <c>DropStep</c>.
    /// </summary>
    public bool HasDroppedOpenCall =>
        unasked.Any(key => Entries.Find(key) is { HasEnded: false } entry && IsDroppedHere(entry));

    /// <summary>Returns the error for a job that a newer version of the workflow has run, and otherwise null.</summary>
    public WorkflowFaultException? Outdated()
    {
        int newest = Math.Max(Entries.Version, Job.Record.MinVersion);
        return newest > Version ? WorkflowFaults.NewerVersion(newest, Version) : null;
    }

    /// <summary>
    /// Returns why the workflow does not follow its journal, or null if it does. It must have made or dropped each
    /// recorded call, and each call that a race has undone must have lost again.
    /// </summary>
    public WorkflowFaultException? Departure()
    {
        IEnumerable<StepRecord> missed = unasked
            .Select(key => Entries.Find(key)!)
            .Where(entry => !entry.IsBookkeeping && !dropped.Contains(entry.Name));
        if (missed.MinBy(entry => (entry.After, entry.Key)) is { } first)
        {
            return WorkflowFaults.Departs(first, Open.All.FirstOrDefault(call => Entries.Find(call.Key) is null));
        }

        // The end of a child that is held back may be what has decided the race.
        return HeldBack is null && undoneByRace.Find(call => !call.Branch.IsLost) is { } undone
            ? WorkflowFaults.OtherWinner(undone)
            : null;
    }

    /// <summary>
    /// Notes that this version no longer makes the call with this name, so that its entry in the journal is not an
    /// error.
    /// </summary>
    public void Drop(string name) => dropped.Add(name);

    public bool IsDropped(string name) => dropped.Contains(name);

    /// <summary>
    /// Returns the version of the workflow that first took this job past the current point of its code. That is the
    /// running version, unless the journal has later calls, or a worker has died here.
    /// </summary>
    public int VersionHere()
    {
        if (IsReplaying)
        {
            return Entries.VersionAfter(Delivered);
        }

        bool isWhereWorkerDied = Job.Record.LostVersion > 0 && Delivered.Revision < Job.Held?.Fence.Revision.Number;
        return isWhereWorkerDied ? Job.Record.LostVersion : Version;
    }

    private bool IsDroppedHere(StepRecord entry) => dropped.Contains(entry.Name) && entry.After == Delivered;
}
