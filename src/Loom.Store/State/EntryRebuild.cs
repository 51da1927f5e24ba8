using System.Buffers;
using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>Derives the entries of the secondary indexes from the tails of a state that is being loaded, key by key.</summary>
/// <remarks>
/// An entry is born with the first version whose tail has its value, and dies with the next that lacks it. Those are the
/// revisions that apply has given it, unless its first version is compacted. So no outcome may depend on a birth at or
/// below the compacted revision (rule X6).
/// </remarks>
/// <param name="catalog">The indexes, whose trees are empty.</param>
/// <param name="sorter">Receives the entries.</param>
internal sealed class EntryRebuild(Catalog catalog, EntrySorter sorter)
{
    private readonly List<long> births = [];
    private readonly List<long> nextBirths = [];
    private readonly List<TailValue> values = [];
    private readonly List<TailValue> nextValues = [];

    // The key, and the tails of its versions, to which the lists refer. Millions of keys pass, so none gets an array.
    private readonly ArrayBufferWriter<byte> keyBytes = new();
    private ArrayBufferWriter<byte> tail = new();
    private ArrayBufferWriter<byte> previousTail = new();
    private MapKeys map = new("");
    private CatalogIndex[] indexes = [];
    private ReadOnlyMemory<byte> id;

    /// <summary>Starts with the versions of a record or of a fill key.</summary>
    public void BeginKey(ReadOnlySpan<byte> key)
    {
        MapPart part = MapKeys.PartOf(key, out int nameLength);
        if (!key[..nameLength].SequenceEqual(map.Name.Span))
        {
            map = new(key[..nameLength].ToArray());
            indexes = catalog.Of(map.Name);
        }

        ReadOnlyMemory<byte> copy = Refill(keyBytes, key);
        id = part == MapPart.Fill ? map.IdOfFillKey(copy) : map.IdOf(copy);
    }

    /// <summary>Adds the key's next version. Of several versions at one revision, only the last may be added.</summary>
    public void AddVersion(long revision, ReadOnlySpan<byte> nextTail)
    {
        nextValues.Clear();
        nextBirths.Clear();
        (previousTail, tail) = (tail, previousTail);
        indexes.ReadTail(Refill(tail, nextTail), revision, nextValues);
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

    /// <summary>Builds the trees, after the last key.</summary>
    public void Complete() => sorter.Complete();

    private static ReadOnlyMemory<byte> Refill(ArrayBufferWriter<byte> buffer, ReadOnlySpan<byte> bytes)
    {
        buffer.ResetWrittenCount();
        bytes.CopyTo(buffer.GetSpan(bytes.Length));
        buffer.Advance(bytes.Length);
        return buffer.WrittenMemory;
    }

    /// <summary>Adds an entry for each value of the previous version that the next one lacks, and forgets the former.</summary>
    private void AddEntries(long death)
    {
        for (int i = 0; i < values.Count; i++)
        {
            if (nextValues.BinarySearch(values[i]) < 0)
            {
                sorter.Add(indexes.InSlot(values[i].Slot)!, values[i].Value.Span, id.Span, new(births[i], death));
            }
        }

        values.Clear();
        births.Clear();
    }
}
