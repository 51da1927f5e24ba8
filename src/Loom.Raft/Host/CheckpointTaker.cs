using Loom.Raft.Platform;
using Loom.Raft.Replica;

namespace Loom.Raft.Host;

/// <summary>
/// Takes checkpoints of the applied state, one at a time: whenever one is due, and at a clean close. The state machine
/// writes each on a thread of its own. A checkpoint that fails, except for lack of space, or that the disk does not
/// finish, ends the replica (rule N3).
/// </summary>
internal sealed class CheckpointTaker(HostContext context, Applier applier, long newestIndex)
{
    /// <summary>
    /// The nanoseconds after which a checkpoint counts as failed, because the disk will evidently not finish it.
    /// </summary>
    public const long Timeout = 60_000_000_000;

    private readonly object gate = new();
    private readonly CheckpointPace pace = new(context.Now(), context.Options.SnapshotCount);
    private long newest = newestIndex;
    private long underWay;
    private long appliedAt;
    private RunningTime takes;
    private bool failed;

    /// <summary>
    /// Counts applied writes and the bytes of their entries towards the next checkpoint. The applier's thread calls it.
    /// </summary>
    public void Applied(int writes, long bytes)
    {
        pace.Applied(writes, bytes);
        appliedAt = context.Now();
    }

    /// <summary>
    /// Starts a checkpoint if one is due, and throws if the running one has timed out. The applier's thread calls it
    /// between two work items.
    /// </summary>
    /// <param name="at">The current time, in ns.</param>
    /// <param name="needsSpace">
    /// True if applying waits for disk space. Only then may a replay take a checkpoint before it is verified, because it
    /// could not get that far otherwise (rules S6 and L13).
    /// </param>
    public void TakeIfDue(long at, bool needsSpace = false)
    {
        lock (gate)
        {
            if (underWay != 0)
            {
                if (takes.LookAt(at) > Timeout)
                {
                    throw new IOException(
                        $"the checkpoint at entry {underWay} is not on the disk after {Timeout / 1_000_000_000} s"
                    );
                }
                return;
            }
        }
        if (applier.IsUnverified && !needsSpace)
        {
            return;
        }
        bool isWanted = pace.MayBegin(at) && (applier.WantsCheckpoint || context.WantsCheckpoints);
        if ((isWanted || pace.IsDue(at) || pace.IsDueAtRest(at - appliedAt)) && context.MayCheckpoint())
        {
            _ = Begin(at);
        }
    }

    /// <summary>
    /// Takes a last checkpoint if anything was applied since the previous one, and waits for it. Call it after the
    /// applier's thread has ended.
    /// </summary>
    /// <returns>False if the checkpoint did not finish in time. The previous one then stays in force.</returns>
    public bool TakeLast(long until)
    {
        if (failed || applier.IsUnverified || !context.MayCheckpoint())
        {
            return true;
        }
        if (!IsSettled(until))
        {
            return false;
        }
        return failed || !pace.IsBehind || !Begin(context.Now()) || IsSettled(until);
    }

    /// <summary>
    /// Notes that the state machine has switched to another state, whose newest checkpoint is at this index.
    /// </summary>
    public void Replace(long index)
    {
        lock (gate)
        {
            newest = index;
        }
        pace.Begun(context.Now());
    }

    /// <summary>
    /// Waits until no checkpoint is running. Returns false if one is still running at the given time.
    /// </summary>
    public bool IsSettled(long until)
    {
        lock (gate)
        {
            while (underWay != 0)
            {
                long left = until - context.Now();
                if (left <= 0)
                {
                    return false;
                }
                _ = Monitor.Wait(gate, (int)Math.Max(1, left / 1_000_000));
            }
            return true;
        }
    }

    /// <summary>Starts a checkpoint. Returns false if the state machine did not start one.</summary>
    private bool Begin(long at)
    {
        long index = applier.AppliedIndex;
        lock (gate)
        {
            underWay = index;
            takes = new RunningTime(at);
        }
        if (applier.BeginCheckpoint(error => Completed(index, error)))
        {
            pace.Begun(at);
            return true;
        }
        lock (gate)
        {
            underWay = 0;
        }
        return false;
    }

    /// <summary>
    /// Reports to the loop that the checkpoint at <paramref name="index"/> is durable, or has failed with an error
    /// other than a full disk. Any thread may call it.
    /// </summary>
    private void Completed(long index, Exception? error)
    {
        long previous;
        lock (gate)
        {
            previous = newest;
            if (error is null)
            {
                newest = index;
            }
            else if (!IsWithoutSpace(error))
            {
                failed = true;
            }
            underWay = 0;
            Monitor.PulseAll(gate);
        }
        if (error is null)
        {
            context.Inbox.Post(new CheckpointTaken(index, previous) { FreeBytes = FreeBytes() });
        }
        // A full disk is no failure. The previous checkpoint stays in force, with the log from there on, and the next
        // one is due as if this one had been taken.
        else if (!IsWithoutSpace(error))
        {
            context.Inbox.Post(new HostFailed(error));
        }
    }

    /// <summary>Asks the disk for its free space. The loop must not do that itself, because a disk may hang.</summary>
    private long FreeBytes()
    {
        try
        {
            return Posix.FreeBytes(context.Options.DataDirectory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return long.MaxValue;
        }
    }

    private static bool IsWithoutSpace(Exception error) => error is RaftException { Code: RaftErrorCode.NoSpace };
}
