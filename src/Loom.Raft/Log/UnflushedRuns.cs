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

    /// <summary>
    /// Forgets which batches write the entries from an index on, because those entries are superseded.
    /// </summary>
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
    /// Returns the highest index up to which all entries were last written by the batch with this sequence number or an
    /// earlier one. That is <paramref name="lastIndex"/> if no later batch writes any entry.
    /// </summary>
    public long WrittenBy(long sequence, long lastIndex)
    {
        int written = CountUpTo(sequence);
        return written < runs.Count ? runs[written].First - 1 : lastIndex;
    }

    /// <summary>
    /// Forgets which entries the batches up to this sequence number write, because those batches are flushed.
    /// </summary>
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
