using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Apply;

/// <summary>What the record store may ask about one generation of the state.</summary>
internal sealed class GenerationOwner(FairLock writer, StateGeneration generation, Compaction compaction) : IRecordOwner
{
    public long NeededBytes => generation.Sizes.InUseBytes;

    public long TrimmedRevision => compaction.Done;

    // A record that is younger than what is published may not be in the index yet. Asked in this order: what was
    // published before the look-up is in it.
    public bool Needs(ReadOnlySpan<byte> key, RecordKey at) =>
        at.Main > generation.Revision || generation.Index.Contains(key, at);

    public bool IsNewest(ReadOnlySpan<byte> key, RecordKey at) =>
        generation.Index.TryFind(key, generation.Revision, out RecordKey newest) && newest == at;

    public SortedDictionary<RecordKey, byte[]> KeysOf(SortedSet<RecordKey> records)
    {
        (long trimmed, long revision) = (compaction.Done, generation.Revision);
        KeySearch search = new(
            records,
            new(records.Where(at => at.Main > revision).ToDictionary(at => at, _ => (byte[])[]))
        );
        do
        {
            search.Left = KeySearch.PageVersions;
            generation.Index.VisitVersions(search.LastKey, search.Last, trimmed, revision, ref search);
        } while (search.Left == 0);

        return search.Found;
    }

    public void BetweenBatches(Action step)
    {
        using (writer.Enter())
        {
            step();
        }
    }

    /// <summary>In pages: while a walk lasts, the index reuses no memory.</summary>
    private struct KeySearch(SortedSet<RecordKey> wanted, SortedDictionary<RecordKey, byte[]> found) : IVersionVisitor
    {
        public const int PageVersions = 4096;

        public int Left { get; set; }

        public byte[] LastKey { get; private set; } = [];

        public RecordKey Last { get; private set; } = RecordKey.BeforeAll;

        public readonly SortedDictionary<RecordKey, byte[]> Found => found;

        public bool Visit(ReadOnlySpan<byte> key, RecordKey at, bool isNewest)
        {
            if (wanted.Contains(at))
            {
                found[at] = key.ToArray();
            }

            if (--Left == 0)
            {
                (LastKey, Last) = (key.ToArray(), at);
            }

            return Left > 0;
        }
    }
}
