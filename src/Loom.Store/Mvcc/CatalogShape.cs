using Loom.Core.Model;

namespace Loom.Store.Mvcc;

/// <summary>The line of the <see cref="Catalog"/> that says which members the records of one map store (rule X8).</summary>
/// <param name="Map">The name of the map.</param>
/// <param name="Shape">Its <see cref="StoredShape"/>. A map without a shape has no bytes.</param>
/// <param name="Owner">The user who has last changed the shape, and against whose share it counts.</param>
internal readonly record struct CatalogShape(ReadOnlyMemory<byte> Map, byte[] Shape, string Owner)
{
    /// <inheritdoc cref="CatalogIndex.Bytes"/>
    public int Bytes => Shape.Length == 0 ? 0 : 192 + Map.Length + Shape.Length + (3 * Owner.Length);
}
