namespace Loom.Store.Storage;

/// <summary>
/// Tracks how far <see cref="RecordReclaim"/> must go until no record file holds a compacted value any more (rule S11).
/// </summary>
/// <remarks>
/// Files are only deleted whole, and oldest first. So an erase first fills the newest file up, and then lets one pass
/// move all records that are still needed into later files. That pass keeps the tombstones, which hold the names of
/// deleted keys. If it has met any, a second pass drops them.
/// </remarks>
/// <param name="segmentBytes">The size of a record file.</param>
/// <param name="foundEnd">The end address of the files that existed at the start. A crash may have left old records up
/// to there.</param>
internal sealed class RecordErasure(long segmentBytes, long foundEnd)
{
    private readonly Lock gate = new();
    private long wanted;
    private long passed;
    private long passedEnd;

    /// <summary>
    /// The revision of the compaction whose dropped values the next pass over the record files must erase. It is 0 if
    /// no pass is needed.
    /// </summary>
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

    /// <summary>
    /// Asks that the values which a compaction has dropped be removed from the record files, and returns whether they
    /// are gone.
    /// </summary>
    /// <param name="revision">The revision of the compaction whose dropped records must be erased.</param>
    /// <param name="firstAddress">The first address of the oldest file that still exists.</param>
    public bool Request(long revision, long firstAddress)
    {
        lock (gate)
        {
            wanted = Math.Max(wanted, revision);
            return passed >= revision && firstAddress >= passedEnd;
        }
    }

    /// <summary>
    /// Returns the address up to which the record log must be rewritten to erase the compacted values, if that work
    /// starts while the log ends at <paramref name="tail"/>.
    /// </summary>
    public long EndOfPass(long tail) => Math.Max(foundEnd, ((tail / segmentBytes) + 1) * segmentBytes);

    /// <summary>
    /// Notes that a pass over the record log has kept nothing that was compacted at <paramref name="revision"/>. The
    /// next checkpoints delete all record files below the address <paramref name="end"/>.
    /// </summary>
    public void Passed(long revision, long end)
    {
        lock (gate)
        {
            passed = revision;
            passedEnd = end;
        }
    }
}
