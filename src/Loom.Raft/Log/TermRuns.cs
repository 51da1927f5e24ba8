namespace Loom.Raft.Log;

/// <summary>
/// Holds the terms of all entries of a log in little memory, as one pair (first index, term) for each term. The pairs
/// ascend in both values. The first pair has the base index and its term.
/// </summary>
internal sealed class TermRuns
{
    private readonly List<(long First, long Term)> runs = [];

    public TermRuns(long baseIndex, long baseTerm) => runs.Add((baseIndex, baseTerm));

    /// <summary>
    /// The first index and the term of each range of consecutive entries with the same term. There is at least one
    /// range.
    /// </summary>
    public IReadOnlyList<(long First, long Term)> Runs => runs;

    public TermRuns Copy()
    {
        TermRuns copy = new(runs[0].First, runs[0].Term);
        copy.runs.AddRange(runs.Skip(1));
        return copy;
    }

    public long TermAt(long index) => runs[RunOf(index)].Term;

    public void Append(long index, long term)
    {
        if (runs[^1].Term != term)
        {
            runs.Add((index, term));
        }
    }

    /// <summary>Forgets the terms from <paramref name="index"/> on.</summary>
    public void CutFrom(long index)
    {
        while (runs.Count > 1 && runs[^1].First >= index)
        {
            runs.RemoveAt(runs.Count - 1);
        }
    }

    /// <summary>Forgets all terms, because a snapshot with this index and term replaces the log.</summary>
    public void RestartAt(long index, long term)
    {
        runs.Clear();
        runs.Add((index, term));
    }

    public void MoveBase(long index, long term)
    {
        int run = RunOf(index);
        runs.RemoveRange(0, run);
        runs[0] = (index, term);
    }

    private int RunOf(long index)
    {
        int low = 0,
            high = runs.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (runs[middle].First <= index)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low - 1;
    }
}
