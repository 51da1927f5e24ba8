using System.Collections.Immutable;
using Loom.Core.Model;

namespace Loom.Store.Mvcc;

/// <summary>The name of a map, and its <see cref="StoredShape"/>. A map without a shape has no bytes.</summary>
internal readonly record struct CatalogShape(ReadOnlyMemory<byte> Map, byte[] Shape)
{
    /// <summary>The bytes that the shape counts towards <see cref="Catalog.MaxBytes"/>.</summary>
    public int Bytes => Shape.Length == 0 ? 0 : 128 + Map.Length + Shape.Length;
}

/// <summary>The part of the <see cref="Catalog"/> that holds the shapes of maps (rule X8). It is immutable.</summary>
internal sealed class CatalogShapes(ImmutableSortedDictionary<ReadOnlyMemory<byte>, byte[]> maps, long bytes)
{
    public static CatalogShapes Empty { get; } =
        new(ImmutableSortedDictionary.Create<ReadOnlyMemory<byte>, byte[]>(ByteOrder.Instance), 0);

    public long Bytes => bytes;

    /// <summary>All shapes, in the order of their maps.</summary>
    public CatalogShape[] All => field ??= [.. maps.Select(static one => new CatalogShape(one.Key, one.Value))];

    public CatalogShape Of(ReadOnlyMemory<byte> map) => new(map, maps.TryGetValue(map, out byte[]? found) ? found : []);

    public CatalogShapes With(CatalogShape next) =>
        new(
            next.Shape.Length == 0 ? maps.Remove(next.Map) : maps.SetItem(next.Map, next.Shape),
            bytes + next.Bytes - Of(next.Map).Bytes
        );
}
