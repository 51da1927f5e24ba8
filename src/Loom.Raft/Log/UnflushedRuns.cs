namespace Loom.Raft.Log;

/// <summary>
/// Remembers which batch writes the current version of each unflushed entry, so that the log can tell how many entries
/// a flush has made durable (rule L7). It keeps one pair (first index, sequence of the batch) for each batch, ascending
/// in both values.
/// </summary>
internal sealed class UnflushedRuns
{
    private readonly List<(long First, long Sequence)> runs = [];

    public void Add(long index, long sequence)
    {
        if (runs.Count == 0 || runs[^1].Sequence != sequence)
        {
            runs.Add((index, sequence));
        }
    }

    /// <summary>Forgets the entries from an index on, because they are superseded.</summary>
    public void CutFrom(long index)
    {
        while (runs.Count > 0 && runs[^1].First >= index)
        {
            runs.RemoveAt(runs.Count - 1);
        }
    }

    /// <summary>
    /// Forgets all entries, because a snapshot at this index replaces the log. The batch with this sequence records the
    /// snapshot.
    /// </summary>
    public void RestartAt(long index, long sequence)
    {
        runs.Clear();
        runs.Add((index, sequence));
    }

    /// <summary>
    /// Returns the highest index up to which all entries were last written by this batch or an earlier one.
    /// </summary>
    public long WrittenBy(long sequence, long lastIndex)
    {
        int written = CountUpTo(sequence);
        return written < runs.Count ? runs[written].First - 1 : lastIndex;
    }

    /// <summary>Forgets the batches up to this sequence, because they are flushed.</summary>
    public void DropUpTo(long sequence) => runs.RemoveRange(0, CountUpTo(sequence));

    private int CountUpTo(long sequence)
    {
        int count = 0;
        while (count < runs.Count && runs[count].Sequence <= sequence)
        {
            count++;
        }
        return count;
    }
}
