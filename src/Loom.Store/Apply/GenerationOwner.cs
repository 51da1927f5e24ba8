using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Apply;

/// <summary>
/// Answers the record store's questions about one generation of the state, above all which records it still needs.
/// </summary>
internal sealed class GenerationOwner(FairLock writer, StateGeneration generation, Compaction compaction) : IRecordOwner
{
    private const int PageVersions = 4096;

    public long NeededBytes => generation.Sizes.InUseBytes;

    public long TrimmedRevision => compaction.Done;

    // A record above the published revision may not be in the index yet, so it counts as needed. The revision is read
    // first, because all that was published before the look-up is then in the index.
    public bool Needs(ReadOnlySpan<byte> key, RecordKey at) =>
        at.Main > generation.Revision || generation.Index.Contains(key, at);

    public bool IsNewest(ReadOnlySpan<byte> key, RecordKey at) =>
        generation.Index.TryFind(key, generation.Revision, out RecordKey newest) && newest == at;

    public SortedDictionary<RecordKey, byte[]> KeysOf(SortedSet<RecordKey> records)
    {
        long trimmed = compaction.Done;
        long revision = generation.Revision;
        SortedDictionary<RecordKey, byte[]> found = new(
            records.Where(at => at.Main > revision).ToDictionary(at => at, _ => (byte[])[])
        );
        new VersionPages(generation.Index, trimmed, revision, PageVersions, Keep).WalkAll();
        return found;

        bool Keep(ReadOnlySpan<byte> key, RecordKey at, bool _)
        {
            if (records.Contains(at))
            {
                found[at] = key.ToArray();
            }

            return true;
        }
    }

    public void BetweenBatches(Action step)
    {
        using (writer.Enter())
        {
            step();
        }
    }
}
