using System.Collections.Immutable;
using Loom.Core.Model;

namespace Loom.Store.Mvcc;

/// <summary>
/// The indexes of all maps with their states, and the shapes of those maps. It is a part of the replicated state that is no key, so only
/// an <see cref="IndexOperation"/> changes it (rule X7). It is immutable.
/// </summary>
internal sealed class Catalog
{
    /// <summary>The max number of a map's indexes. One version of an application has 16, and several may run.</summary>
    public const int MaxIndexesOfMap = StoredIndex.MaxOfMap;

    /// <summary>
    /// The max size of the indexes, and also of the shapes, because each checkpoint holds the whole catalog. It allows about
    /// 15,000 usual indexes, and 12,000 small shapes.
    /// </summary>
    public const int MaxBytes = 8 << 20;

    private readonly ImmutableSortedDictionary<ReadOnlyMemory<byte>, CatalogIndex[]> maps;

    private Catalog(
        ImmutableSortedDictionary<ReadOnlyMemory<byte>, CatalogIndex[]> maps,
        long bytes,
        CatalogShapes shapes
    )
    {
        this.maps = maps;
        Bytes = bytes;
        Shapes = shapes;
    }

    public static Catalog Empty { get; } =
        new(
            ImmutableSortedDictionary.Create<ReadOnlyMemory<byte>, CatalogIndex[]>(ByteOrder.Instance),
            0,
            CatalogShapes.Empty
        );

    /// <summary>The size of the indexes.</summary>
    public long Bytes { get; }

    public CatalogShapes Shapes { get; }

    public bool HasIndexes => !maps.IsEmpty;

    public bool IsEmpty => !HasIndexes && Shapes.Bytes == 0;

    /// <summary>All indexes, including dropped ones that still have fill keys, in the order of maps and slots.</summary>
    public CatalogIndex[] All => field ??= [.. maps.Values.SelectMany(static indexes => indexes)];

    /// <summary>Returns the indexes of one map, including dropped ones, in the order of their slots.</summary>
    public CatalogIndex[] Of(ReadOnlyMemory<byte> map) => maps.TryGetValue(map, out CatalogIndex[]? found) ? found : [];

    /// <summary>Returns the index with an id, or null if it is not defined or dropped.</summary>
    public CatalogIndex? Find(ReadOnlyMemory<byte> map, ReadOnlySpan<byte> id)
    {
        foreach (CatalogIndex index in Of(map))
        {
            if (!index.IsDropped && id.SequenceEqual(index.IdBytes))
            {
                return index;
            }
        }

        return null;
    }

    /// <summary>Returns the catalog with an index in place of what its slot has.</summary>
    public Catalog With(CatalogIndex index) => Replace(index, [index]);

    public Catalog With(CatalogShape shape) => new(maps, Bytes, Shapes.With(shape));

    public Catalog Without(CatalogIndex index) => Replace(index, []);

    private Catalog Replace(CatalogIndex place, CatalogIndex[] added)
    {
        ReadOnlyMemory<byte> map = place.Map.Name;
        CatalogIndex[] old = Of(map);
        CatalogIndex[] next = [.. old.Where(one => one.Slot != place.Slot).Concat(added).OrderBy(one => one.Slot)];
        long bytes = Bytes + next.Sum(one => one.Bytes) - old.Sum(one => one.Bytes);
        return new(next.Length == 0 ? maps.Remove(map) : maps.SetItem(map, next), bytes, Shapes);
    }
}

/// <summary>Resolves the slots in the tails of one map's records.</summary>
internal static class CatalogSlots
{
    public static CatalogIndex? InSlot(this CatalogIndex[] indexes, int slot)
    {
        foreach (CatalogIndex index in indexes)
        {
            if (index.Slot == slot)
            {
                return index;
            }
        }

        return null;
    }

    /// <summary>Adds the values of a tail that was written at a revision, except those of indexes dropped since.</summary>
    public static void ReadTail(
        this CatalogIndex[] indexes,
        ReadOnlyMemory<byte> tail,
        long revision,
        List<TailValue> values
    )
    {
        while (!tail.IsEmpty)
        {
            TailValue value = TailValue.Take(ref tail);
            if (indexes.InSlot(value.Slot) is { IsDropped: false } index && index.DefinedAt < revision)
            {
                values.Add(value);
            }
        }
    }
}
