namespace Loom.Store.Mvcc;

/// <summary>
/// About how many bytes of the history are replaced or deleted versions of short-lived keys: those with a lease, and
/// those of a backlog. It counts from the start of this member, and is no part of the replicated state. The applier's.
/// </summary>
internal sealed class TransientHistory
{
    /// <summary>Versions are summed in groups of this size, so the count takes a thousandth of the history's memory.</summary>
    private const int GroupBytes = 16 << 10;

    private readonly Queue<(long Revision, long Bytes)> groups = new();
    private (long Revision, long Bytes) open;

    public long Bytes { get; private set; }

    /// <summary>A version that a compaction at this revision drops.</summary>
    public void Add(long revision, long bytes)
    {
        Bytes += bytes;
        open = (revision, open.Bytes + bytes);
        if (open.Bytes >= GroupBytes)
        {
            groups.Enqueue(open);
            open = default;
        }
    }

    public void Compact(long revision)
    {
        while (groups.TryPeek(out (long Revision, long Bytes) oldest) && oldest.Revision <= revision)
        {
            Bytes -= groups.Dequeue().Bytes;
        }

        if (open.Revision <= revision)
        {
            Bytes -= open.Bytes;
            open = default;
        }
    }
}
