using Loom.Simulation.Checkers;
using Loom.Simulation.Engine;
using Loom.Store.Apply;
using Loom.Store.Watch;

namespace Loom.Simulation.Cluster;

/// <summary>
/// One watch of everything on one member: a quick one reads whenever it can, a slow one now and then, so that it reads
/// the history. It draws from numbers of its own: nothing else changes by it.
/// </summary>
internal sealed class SimFollower(LoomStateMachine machine, WatchChecker checker, int member, int number)
    : IWatcherOwner
{
    // All keys of the workload.
    private static readonly KeyRange Everything = KeyRange.All;

    private readonly bool isSlow = number > 0;
    private ulong drawn = ((ulong)member * 1000) + (ulong)number + 1;
    private Watcher? watcher;
    private bool isReady;

    /// <summary>
    /// Whether the watch has begun on records that may be damaged. It may tell of a lost value later, when that state has
    /// left the memory.
    /// </summary>
    private bool mayMeetDamage;

    public void Ready(Watcher ready) => isReady = true;

    public long TryHold(PublishedRevision revision) => 0;

    public void Release(long bytes) { }

    /// <summary>After a batch was applied.</summary>
    public void Step()
    {
        if (!isSlow || Draw(3) == 0)
        {
            Read(isSlow ? 1 : 1000);
        }
    }

    public void ReadAll() => Read(int.MaxValue);

    /// <summary>Reads all there is, and must then have seen the newest revision.</summary>
    public void Finish()
    {
        Read(int.MaxValue);
        if (watcher is null)
        {
            // The watch had met a value without a copy, and has only now told of that. The next one must get through.
            Read(int.MaxValue);
        }

        if (!machine.Current.IsCondemned && !machine.Current.IsAwaited)
        {
            checker.Rests(member, number, machine.Revision);
        }
    }

    private void Read(int steps)
    {
        if (machine.Current.IsCondemned || (machine.Current.IsAwaited && watcher is null))
        {
            return;
        }

        if (watcher is null)
        {
            watcher = new Watcher(
                new WatchQuery(Everything) { From = new Revision(checker.Through(member, number) + 1) },
                this
            );
            isReady = false;
            mayMeetDamage = machine.Records is SimRecords;
            machine.Watches.Add(watcher);
        }

        for (int i = 0; i < steps && isReady && watcher is not null; i++)
        {
            WatchRead read = new WatcherReader(machine.Watches).Read(watcher);
            isReady = !read.Rests;
            if (read.End is { } end)
            {
                // Nothing is compacted here: it ends with a state that was found to be wrong, with the process, or at a lost value.
                watcher =
                    end.Code is LoomErrorCode.WatchLost or LoomErrorCode.Stopped
                    || (end.Code == LoomErrorCode.Corruption && mayMeetDamage)
                        ? null
                        : throw new SimulationFailure("watch", $"watch {number} of n{member} ended: {end.Message}");
            }
            else if (read.Batch is { } batch)
            {
                checker.Delivered(member, number, batch);
            }
        }
    }

    private int Draw(int below)
    {
        drawn = (drawn * 6364136223846793005) + 1442695040888963407;
        return (int)((drawn >> 33) % (ulong)below);
    }
}
