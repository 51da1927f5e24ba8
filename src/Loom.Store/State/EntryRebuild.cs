using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>Derives the entries of the secondary indexes from the tails of a state that is being loaded, key by key.</summary>
/// <remarks>
/// An entry is born with the first version whose tail has its value, and dies with the next that lacks it. Those are the
/// revisions that apply has given it, unless its first version is compacted. So no outcome may depend on a birth at or
/// below the compacted revision (rule X6).
/// </remarks>
internal sealed class EntryRebuild(Catalog catalog)
{
    private readonly List<long> births = [];
    private readonly List<long> nextBirths = [];
    private readonly List<TailValue> values = [];
    private readonly List<TailValue> nextValues = [];
    private CatalogIndex[] indexes = [];
    private ReadOnlyMemory<byte> id;

    /// <summary>Starts with the versions of a record or of a fill key.</summary>
    public void BeginKey(ReadOnlyMemory<byte> key)
    {
        MapPart part = MapKeys.PartOf(key.Span, out int nameLength);
        MapKeys map = new(key[..nameLength]);
        indexes = catalog.Of(map.Name);
        id = part == MapPart.Fill ? map.IdOfFillKey(key) : map.IdOf(key);
    }

    /// <summary>Adds the key's next version. Of several versions at one revision, only the last may be added.</summary>
    public void AddVersion(long revision, byte[] tail)
    {
        nextValues.Clear();
        nextBirths.Clear();
        indexes.ReadTail(tail, revision, nextValues);
        foreach (TailValue value in nextValues)
        {
            int kept = values.BinarySearch(value);
            nextBirths.Add(kept >= 0 ? births[kept] : revision);
        }

        AddEntries(death: revision);
        values.AddRange(nextValues);
        births.AddRange(nextBirths);
    }

    /// <summary>Adds the entries of the key's newest version.</summary>
    public void EndKey()
    {
        nextValues.Clear();
        AddEntries(EntryLife.Never);
    }

    /// <summary>Adds an entry for each value of the previous version that the next one lacks, and forgets the former.</summary>
    private void AddEntries(long death)
    {
        for (int i = 0; i < values.Count; i++)
        {
            if (nextValues.BinarySearch(values[i]) < 0)
            {
                indexes.InSlot(values[i].Slot)!.Entries!.Add(values[i].Value.Span, id.Span, new(births[i], death));
            }
        }

        values.Clear();
        births.Clear();
    }
}
