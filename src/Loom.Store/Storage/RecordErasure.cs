namespace Loom.Store.Storage;

/// <summary>
/// Knows how far <see cref="RecordReclaim"/> must go, so that no record file holds a compacted value any more (S11).
/// </summary>
/// <remarks>
/// Files are only deleted whole, and from the front. So an erase first fills the newest file up, and then has one pass
/// move all that is still needed into later files. That pass keeps the tombstones, which hold the names of deleted keys.
/// If it has met any, a second pass drops them.
/// </remarks>
/// <param name="segmentBytes">The size of a record file.</param>
/// <param name="foundEnd">The end of the files that the start has found. A crash may have left old records up to there.</param>
internal sealed class RecordErasure(long segmentBytes, long foundEnd)
{
    private readonly Lock gate = new();
    private long wanted;
    private long passed;
    private long passedEnd;

    /// <summary>The revision that the next pass must erase. It is 0 if no pass is needed.</summary>
    public long Due
    {
        get
        {
            lock (gate)
            {
                return wanted > passed ? wanted : 0;
            }
        }
    }

    /// <summary>Asks for an erase, and returns whether it is done.</summary>
    /// <param name="revision">What a compaction at this revision has dropped must go.</param>
    /// <param name="firstAddress">Where the oldest file that still exists begins.</param>
    public bool Request(long revision, long firstAddress)
    {
        lock (gate)
        {
            wanted = Math.Max(wanted, revision);
            return passed >= revision && firstAddress >= passedEnd;
        }
    }

    /// <summary>Returns where a pass must end that begins when the log ends at this address.</summary>
    public long EndOfPass(long tail) => Math.Max(foundEnd, ((tail / segmentBytes) + 1) * segmentBytes);

    /// <summary>A pass has left nothing of this revision behind. All files below its end go with the next checkpoints.</summary>
    public void Passed(long revision, long end)
    {
        lock (gate)
        {
            passed = revision;
            passedEnd = end;
        }
    }
}
