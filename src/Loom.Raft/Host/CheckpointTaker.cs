using Loom.Raft.Replica;

namespace Loom.Raft.Host;

/// <summary>
/// Takes checkpoints of the applied state, one at a time: when one is due, and at a clean close. A checkpoint that
/// fails, or that the disk does not finish, ends the replica (N3). The machine writes it on a thread of its own.
/// </summary>
internal sealed class CheckpointTaker(HostContext context, Applier applier, long newestIndex)
{
    /// <summary>A checkpoint that takes longer than this has a disk that will not finish it.</summary>
    public const long Timeout = 60_000_000_000;

    private readonly object gate = new();
    private readonly CheckpointPace pace = new(context.Now(), context.Options.SnapshotCount);
    private long newest = newestIndex;
    private long underWay;
    private long appliedAt;
    private RunningTime takes;
    private bool failed;

    /// <summary>Applier thread: writes were applied, and the bytes of their entries.</summary>
    public void Applied(int writes, long bytes)
    {
        pace.Applied(writes, bytes);
        appliedAt = context.Now();
    }

    /// <summary>Applier thread, between two works.</summary>
    public void TakeIfDue(long at)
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
        bool isWanted = pace.MayBegin(at) && (applier.WantsCheckpoint || context.WantsCheckpoints);
        if ((isWanted || pace.IsDue(at) || pace.IsDueAtRest(at - appliedAt)) && context.MayCheckpoint())
        {
            _ = Begin(at);
        }
    }

    /// <summary>
    /// After the applier thread has ended: a checkpoint of what no checkpoint holds. False: it is not finished in time;
    /// the one before it stays in force.
    /// </summary>
    public bool TakeLast(long until)
    {
        if (failed || !context.MayCheckpoint())
        {
            return true;
        }
        if (!IsSettled(until))
        {
            return false;
        }
        return failed || !pace.IsBehind || !Begin(context.Now()) || IsSettled(until);
    }

    /// <summary>The machine switched to another state, of which this is the newest checkpoint.</summary>
    public void Replace(long index)
    {
        lock (gate)
        {
            newest = index;
        }
        pace.Begun(context.Now());
    }

    /// <summary>Waits for the checkpoint that is under way. False: it is not finished at that time.</summary>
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

    /// <summary>False: the machine did not begin one.</summary>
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

    /// <summary>Any thread.</summary>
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
            context.Inbox.Post(new CheckpointTaken(index, previous));
        }
        // Without space the checkpoint before stays in force, and the log that is needed from there; the next one is
        // due as if this one had been taken.
        else if (!IsWithoutSpace(error))
        {
            context.Inbox.Post(new HostFailed(error));
        }
    }

    private static bool IsWithoutSpace(Exception error) => error is RaftException { Code: RaftErrorCode.NoSpace };
}
