using Loom.Platform;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>Takes the entries of all indexes in any order, sorts them, and builds each tree from its leaves up.</summary>
/// <remarks>
/// <para>Adding entries to a tree one by one costs several cache misses for each. So this is a merge sort: other threads sort
/// each full batch into runs, and at the end the runs of each index are merged, with one thread for each index. The result
/// does not depend on the threads, and a state whose entries fit into one batch starts none.</para>
/// <para>Neighbours in a run share fewer bytes than they will in the tree, so runs can take many times its memory. They are
/// therefore merged early if they outgrow their room, or a state that fitted might not start again (rule S10).</para>
/// </remarks>
/// <param name="roomBytes">The memory that unmerged runs may take, beyond that of the merged ones.</param>
internal sealed class EntrySorter(long roomBytes)
{
    private readonly Dictionary<CatalogIndex, List<EntryRun>> runsOf = new(ReferenceEqualityComparer.Instance);
    private readonly Queue<(EntryBatch Batch, ForkedWork Work)> sorting = new();
    private EntryBatch batch = new();
    private long mergedBytes;
    private long unmergedBytes;

    /// <summary>The most memory that the runs have taken so far.</summary>
    public long PeakBytes { get; private set; }

    public void Add(CatalogIndex index, ReadOnlySpan<byte> value, ReadOnlySpan<byte> id, EntryLife life)
    {
        index.Entries!.NoteValue(value);
        batch.Add(index, value, id, life);
        if (!batch.IsFull)
        {
            return;
        }

        sorting.Enqueue((batch, new(batch.Sort)));
        bool mayAddBatch = sorting.Count <= ForkedWork.MaxThreads && !sorting.Peek().Work.IsDone;
        batch = mayAddBatch ? new() : FinishOldest();
        if (unmergedBytes > roomBytes + mergedBytes)
        {
            Merge();
        }
    }

    /// <summary>Fills the trees, which must be empty. The sorter cannot be used afterwards.</summary>
    public void Complete()
    {
        batch.Sort();
        TakeRuns(batch);
        while (sorting.Count > 0)
        {
            _ = FinishOldest();
        }

        Merge();
        foreach ((CatalogIndex index, List<EntryRun> runs) in runsOf)
        {
            index.Entries!.Load(runs[0].Leaves, index.Definition.Selector.Parts.Length);
        }
    }

    /// <summary>Waits until the oldest batch is sorted, and returns it empty.</summary>
    private EntryBatch FinishOldest()
    {
        (EntryBatch oldest, ForkedWork work) = sorting.Dequeue();
        work.Join();
        TakeRuns(oldest);
        return oldest;
    }

    private void TakeRuns(EntryBatch sorted)
    {
        foreach ((CatalogIndex index, EntryRun run) in sorted.Runs)
        {
            _ = runsOf.TryAdd(index, []);
            runsOf[index].Add(run);
            unmergedBytes += run.Bytes;
        }

        sorted.Runs.Clear();
        PeakBytes = Math.Max(PeakBytes, mergedBytes + unmergedBytes);
    }

    /// <summary>Leaves one run for each index.</summary>
    private void Merge()
    {
        List<EntryRun>[] largestFirst =
        [
            .. runsOf.Values.Where(runs => runs.Count > 1).OrderByDescending(runs => runs.Count),
        ];
        ForkedWork.ForEach(largestFirst, static runs =>
        {
            EntryRun merged = EntryMerge.Of(runs);
            runs.Clear();
            runs.Add(merged);
        });
        mergedBytes = runsOf.Values.Sum(runs => runs[0].Bytes);
        unmergedBytes = 0;
    }
}
