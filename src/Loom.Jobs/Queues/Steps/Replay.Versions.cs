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

    /// <summary>
    /// Returns the error for a job that has taken the path of a newer version of the workflow, and otherwise null. A job
    /// that a newer version has only run may go on, if this replay makes all its recorded calls (<see cref="Departure"/>).
    /// </summary>
    public WorkflowFaultException? Outdated()
    {
        int newest = Math.Max(Entries.MinVersion, Job.Record.MinVersion);
        return newest > Version ? WorkflowFaults.NewerVersion(newest, Version) : null;
    }

    /// <summary>
    /// The recorded ends of stops and clean-ups that this replay has not come to, because a retry has withdrawn the
    /// failure behind them. If the workflow came there again, they would let it continue too early.
    /// </summary>
    public IEnumerable<StepRecord> StaleBookkeeping =>
        Unasked.Where(entry => entry is { IsBookkeeping: true, HasEnded: true });

    private IEnumerable<StepRecord> Unasked => unasked.Select(key => Entries.Find(key)!);

    /// <summary>
    /// Returns why the workflow does not follow its journal, or null if it does. It must have made or dropped each
    /// recorded call.
    /// </summary>
    public WorkflowFaultException? Departure()
    {
        StepRecord? missed = Unasked
            .Where(entry => entry is { IsBookkeeping: false, IsLeftOver: false } && !dropped.Contains(entry.Name))
            .MinBy(entry => (entry.After, entry.Key));
        if (missed is null)
        {
            return null;
        }

        return missed.Version > Version
            ? WorkflowFaults.NewerVersion(missed.Version, Version)
            : WorkflowFaults.Departs(missed, Open.All.FirstOrDefault(call => Entries.Find(call.Key) is null));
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

    /// <summary>
    /// Lets an open wait keep the later end that a newer version has given it. Otherwise a rollback would time out, at
    /// once, the jobs that have waited longer than the older version allows.
    /// </summary>
    private void KeepLaterEnd(StepCall call, StepRecord? recorded)
    {
        if (call.HasEffects || recorded is not { State: JobState.Waiting, DueAt: { } end })
        {
            return;
        }

        if (recorded.WrittenBy > Version && end - recorded.StartedAt > call.Delay)
        {
            call.Delay = end - recorded.StartedAt;
        }
    }

    private bool IsDroppedHere(StepRecord entry) => dropped.Contains(entry.Name) && entry.After == Delivered;
}
