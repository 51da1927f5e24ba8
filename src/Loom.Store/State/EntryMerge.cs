using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>Merges sorted runs of entries into one.</summary>
/// <remarks>
/// It uses a tree of losers (Knuth, The Art of Computer Programming, 5.4.1), which needs half the comparisons of a heap.
/// The runs are its leaves. Each inner node holds the run that has lost the comparison there, and the winner moves up.
/// </remarks>
internal sealed class EntryMerge
{
    private readonly EntryRun[] runs;
    private readonly int[] losers;

    private EntryMerge(EntryRun[] runs)
    {
        this.runs = runs;
        losers = new int[runs.Length];
    }

    /// <summary>Returns one run with the entries of several, which are used up.</summary>
    public static EntryRun Of(List<EntryRun> runs) => runs is [var only] ? only : new EntryMerge([.. runs]).Run();

    private EntryRun Run()
    {
        Stack<EntryLeaf> spare = new();
        EntryRun.Writer merged = new(spare);
        Array.ForEach(runs, run => run.MoveNext(spare));
        for (int first = WinnerBelow(node: 1); !runs[first].HasEnded; first = WinnerAfterMove(first))
        {
            merged.Add(runs[first].Key, runs[first].Life);
            runs[first].MoveNext(spare);
        }

        return merged.Complete();
    }

    /// <summary>Fills the subtree of a node. The children of node n are 2n and 2n + 1, and the runs follow the inner nodes.</summary>
    private int WinnerBelow(int node)
    {
        if (node >= runs.Length)
        {
            return node - runs.Length;
        }

        int left = WinnerBelow(2 * node);
        int right = WinnerBelow((2 * node) + 1);
        bool leftWins = IsBefore(runs[left], runs[right]);
        losers[node] = leftWins ? right : left;
        return leftWins ? left : right;
    }

    /// <summary>Repeats the comparisons on the path of the last winner, which has moved to its next entry.</summary>
    private int WinnerAfterMove(int winner)
    {
        for (int node = (winner + runs.Length) / 2; node > 0; node /= 2)
        {
            if (IsBefore(runs[losers[node]], runs[winner]))
            {
                (winner, losers[node]) = (losers[node], winner);
            }
        }

        return winner;
    }

    private static bool IsBefore(EntryRun left, EntryRun right) =>
        !left.HasEnded && (right.HasEnded || EntryRun.Compare(left.Key, left.Life, right.Key, right.Life) < 0);
}
