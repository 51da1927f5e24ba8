using Loom.Store.Mvcc;

namespace Loom.Store.State;

// This part collects the tails of the records. The newest of each key goes straight into the key index. Older ones wait
// in a slab of this class until the order of their versions is known.
internal sealed partial class IndexRebuild
{
    /// <summary>The history is divided into this many periods, for each of which the size of its tails is counted.</summary>
    private const int Periods = 1024;

    /// <summary>The least memory for the unmerged runs of index entries.</summary>
    private const long MinRunBytes = 4 << 20;

    private readonly long[] tailBytesOfPeriod = new long[Periods];
    private TailSlab olderTails = new();

    private long PeriodLength => ((revision - compactRevision) / Periods) + 1;

    /// <summary>Returns the tail of one of the gathered changes of a key. Its bytes are valid until the next call.</summary>
    private ReadOnlySpan<byte> TailOf(int id, int change) =>
        change == gathered.Count - 1 ? loader.Tails.Read(loader.TailOf(id)) : olderTails.Read(gathered[change].Tail);

    /// <summary>Starts the rebuild of the index entries. A start has twice the memory of the keys, and its runs get a part of that.</summary>
    private EntryRebuild BeginEntries() =>
        new(loader.Secondary.Installed, new(roomBytes: Math.Max(MinRunBytes, loader.KeyBytes / 2)));

    /// <summary>Adds the index entries of a key's gathered changes, from the first that is not compacted.</summary>
    private void AddEntries(EntryRebuild entries, int id, int first)
    {
        if (loader.TailOf(id) == TailSlab.None && gathered.TrueForAll(static one => one.Tail == TailSlab.None))
        {
            return;
        }

        entries.BeginKey(KeyOf(id));
        for (int i = first; i < gathered.Count - 1; i++)
        {
            long replacedAt = gathered[i + 1].Change.Main;
            if (gathered[i].Change.Main < replacedAt)
            {
                entries.AddVersion(gathered[i].Change.Main, TailOf(id, i));
            }

            tailBytesOfPeriod[(replacedAt - compactRevision) / PeriodLength] += olderTails.Free(gathered[i].Tail);
        }

        entries.AddVersion(gathered[^1].Change.Main, TailOf(id, gathered.Count - 1));
        entries.EndKey();
    }

    /// <summary>Frees the older tails, and tells the finished index how much the next start will need for them.</summary>
    private void ReleaseOlderTails()
    {
        olderTails = new();
        for (int period = 0; period < Periods; period++)
        {
            long last = compactRevision + ((period + 1) * PeriodLength) - 1;
            Index.OldTails.Add(Math.Min(last, revision), tailBytesOfPeriod[period]);
        }
    }
}
