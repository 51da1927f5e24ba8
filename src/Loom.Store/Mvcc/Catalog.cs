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

    private readonly ImmutableSortedDictionary<ReadOnlyMemory<byte>, CatalogIndex[]> maps;
    private readonly ImmutableSortedDictionary<ReadOnlyMemory<byte>, CatalogShape> shapes;

    private Catalog(
        ImmutableSortedDictionary<ReadOnlyMemory<byte>, CatalogIndex[]> maps,
        ImmutableSortedDictionary<ReadOnlyMemory<byte>, CatalogShape> shapes,
        ImmutableSortedSet<ReadOnlyMemory<byte>> tables,
        CatalogShares shares
    )
    {
        this.maps = maps;
        this.shapes = shapes;
        Tables = tables;
        Shares = shares;
    }

    public static Catalog Empty { get; } =
        new(
            ImmutableSortedDictionary.Create<ReadOnlyMemory<byte>, CatalogIndex[]>(ByteOrder.Instance),
            ImmutableSortedDictionary.Create<ReadOnlyMemory<byte>, CatalogShape>(ByteOrder.Instance),
            ImmutableSortedSet.Create<ReadOnlyMemory<byte>>(ByteOrder.Instance),
            CatalogShares.Empty
        );

    public CatalogShares Shares { get; }

    /// <summary>
    /// The prefix of the records of each table of EF Core (rule X10). It is derived from the shapes, and no rule of apply
    /// may read it.
    /// </summary>
    public ImmutableSortedSet<ReadOnlyMemory<byte>> Tables { get; }

    /// <inheritdoc cref="CatalogShares.Bytes"/>
    public long Bytes => Shares.Bytes;

    public bool HasIndexes => !maps.IsEmpty;

    public bool IsEmpty => Bytes == 0;

    /// <summary>All shapes, in the order of their maps.</summary>
    public CatalogShape[] AllShapes => field ??= [.. shapes.Values];

    /// <summary>All indexes, including dropped ones that still have fill keys, in the order of maps and slots.</summary>
    public CatalogIndex[] All => field ??= [.. maps.Values.SelectMany(static indexes => indexes)];

    /// <summary>Returns the indexes of one map, including dropped ones, in the order of their slots.</summary>
    public CatalogIndex[] Of(ReadOnlyMemory<byte> map) => maps.TryGetValue(map, out CatalogIndex[]? found) ? found : [];

    /// <summary>Returns the shape of a map. It has no bytes if the map has none.</summary>
    public CatalogShape ShapeOf(ReadOnlyMemory<byte> map) =>
        shapes.TryGetValue(map, out CatalogShape found) ? found : new(map, [], "");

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
    public Catalog With(CatalogIndex index) => Replace(index, index);

    /// <summary>Returns the catalog with a shape in place of what its map has. A shape without bytes removes that.</summary>
    public Catalog With(CatalogShape shape)
    {
        CatalogShape old = ShapeOf(shape.Map);
        ReadOnlyMemory<byte> records = new MapKeys(shape.Map).Record([]);
        bool isTable = MapKeys.MayBeTable(shape.Map.Span) && StoredShape.IsOfTable(shape.Shape);
        return new(
            maps,
            shape.Shape.Length == 0 ? shapes.Remove(shape.Map) : shapes.SetItem(shape.Map, shape),
            isTable ? Tables.Add(records) : Tables.Remove(records),
            Shares.Add(old.Owner, -old.Bytes).Add(shape.Owner, shape.Bytes)
        );
    }

    public Catalog Without(CatalogIndex index) => Replace(index, null);

    private Catalog Replace(CatalogIndex place, CatalogIndex? added)
    {
        ReadOnlyMemory<byte> map = place.Map.Name;
        CatalogIndex[] next = Array.FindAll(Of(map), one => one.Slot != place.Slot);
        CatalogShares shares = Of(map).InSlot(place.Slot) is { } old ? Shares.Add(old.Owner, -old.Bytes) : Shares;
        if (added is not null)
        {
            next = [.. next.Append(added).OrderBy(one => one.Slot)];
            shares = shares.Add(added.Owner, added.Bytes);
        }

        return new(next.Length == 0 ? maps.Remove(map) : maps.SetItem(map, next), shapes, Tables, shares);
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
