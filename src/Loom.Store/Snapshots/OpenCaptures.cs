namespace Loom.Store.Snapshots;

/// <summary>
/// The captures that are being read: while there is one, compaction trims nothing, so that each finds what it captured.
/// Bounded: after ten minutes a capture ends at the next entry, and its reader is told. The member's own clock counts
/// them. Cluster time would not do: it leaps with the first entry after a rest, and while a member catches up.
/// Guarded by the machine's lock.
/// </summary>
internal sealed class OpenCaptures
{
    /// <summary>How long compaction waits for one, in ns.</summary>
    public const long LimitNanoseconds = 600_000_000_000;

    private readonly List<(StateSnapshot Snapshot, long Since)> open = [];

    public bool Any => open.Count > 0;

    public void Add(StateSnapshot snapshot, long now) => open.Add((snapshot, now));

    /// <summary>True: it was the last one, so compaction goes on.</summary>
    public bool Remove(StateSnapshot snapshot) => open.RemoveAll(capture => capture.Snapshot == snapshot) > 0 && !Any;

    /// <summary>Ends those that are too old. True: it was the last one, so compaction goes on.</summary>
    public bool Expire(long now)
    {
        int before = open.Count;
        for (int i = open.Count - 1; i >= 0; i--)
        {
            (StateSnapshot snapshot, long since) = open[i];
            if (now - since >= LimitNanoseconds)
            {
                snapshot.End(
                    "it is older than ten minutes, and compaction cannot wait longer. A backup of this size needs a faster disk or link"
                );
                open.RemoveAt(i);
            }
        }

        return before > 0 && !Any;
    }

    /// <summary>Ends all: the state that they captured is replaced or closed.</summary>
    public void EndAll(string why)
    {
        foreach ((StateSnapshot snapshot, _) in open)
        {
            snapshot.End(why);
        }

        open.Clear();
    }
}
