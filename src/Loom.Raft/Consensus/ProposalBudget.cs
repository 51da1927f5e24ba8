namespace Loom.Raft.Consensus;

/// <summary>Limits how much the leader appends ahead of the commit and of its own applier (rule P5).</summary>
/// <remarks>
/// It counts the bytes that were appended in this term and are not committed, and those that are committed and not
/// applied here. If either exceeds the limit, proposals are refused as <c>Overloaded</c>. A single entry above the
/// limit is admitted when nothing else is uncommitted.
/// </remarks>
internal sealed class ProposalBudget(long limit)
{
    /// <summary>The bytes that each entry counts beside its body, because even an empty entry takes memory.</summary>
    private const long EntryOverhead = 64;

    private readonly Queue<(long Index, long Bytes)> uncommitted = new();
    private readonly Queue<(long Index, long Bytes)> unapplied = new();
    private long uncommittedBytes;
    private long unappliedBytes;

    public long UncommittedBytes => uncommittedBytes;

    public static long CostOf(int bodyLength) => bodyLength + EntryOverhead;

    /// <summary>
    /// Returns whether the leader may append another entry now, within its limit of uncommitted and of unapplied bytes.
    /// </summary>
    /// <param name="cost">The entry's cost in bytes, from <see cref="CostOf"/>.</param>
    /// <param name="sofar">The cost of the entries that were admitted in this step and are not added yet.</param>
    public bool Admits(long cost, long sofar)
    {
        long held = uncommittedBytes + sofar;
        return (held == 0 || held + cost <= limit) && unappliedBytes <= limit;
    }

    public void Add(long lastIndex, long cost)
    {
        uncommitted.Enqueue((lastIndex, cost));
        uncommittedBytes += cost;
    }

    public void Committed(long index)
    {
        while (uncommitted.TryPeek(out (long Index, long Bytes) first) && first.Index <= index)
        {
            uncommitted.Dequeue();
            uncommittedBytes -= first.Bytes;
            unapplied.Enqueue(first);
            unappliedBytes += first.Bytes;
        }
    }

    public void Applied(long index)
    {
        while (unapplied.TryPeek(out (long Index, long Bytes) first) && first.Index <= index)
        {
            unapplied.Dequeue();
            unappliedBytes -= first.Bytes;
        }
    }

    public void Clear()
    {
        uncommitted.Clear();
        unapplied.Clear();
        uncommittedBytes = 0;
        unappliedBytes = 0;
    }
}
