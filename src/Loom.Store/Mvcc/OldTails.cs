namespace Loom.Store.Mvcc;

/// <summary>
/// Counts the bytes of the tails in the history. A running replica does not hold them, but a start must, until it knows
/// the order of each record's versions. So the history gives way before a restart would run out of memory (rule S10).
/// </summary>
internal sealed class OldTails
{
    private const int GroupBytes = 64 << 10;

    private readonly Queue<(long Revision, long Bytes)> groups = new();
    private long ungrouped;

    /// <summary>The size, to within one group of 64 KiB. Any thread may read it.</summary>
    public long Bytes { get; private set; }

    /// <summary>Counts tails that a compaction at this revision will drop. Revisions must not decrease.</summary>
    public void Add(long revision, long bytes)
    {
        ungrouped += bytes;
        if (ungrouped >= GroupBytes)
        {
            groups.Enqueue((revision, ungrouped));
            Bytes += ungrouped;
            ungrouped = 0;
        }
    }

    public void Compact(long revision)
    {
        while (groups.Count > 0 && groups.Peek().Revision <= revision)
        {
            Bytes -= groups.Dequeue().Bytes;
        }
    }
}
