using System.Security.Cryptography;

namespace Loom.Core.Model;

/// <summary>
/// Builds the requests that read and replace the shape of a map, which says what members its records store (rule X8). To the
/// store a shape is only bytes. Applications compare their classes with it.
/// </summary>
internal static class StoredShape
{
    /// <summary>The max size of one shape. That is about 10,000 members.</summary>
    public const int MaxBytes = 512 << 10;

    /// <summary>Returns the read for the shapes of all maps whose records lie in a range. Each key is the name of a map.</summary>
    public static RangeQuery Query(KeyRange keys) => new(keys) { Source = RangeSource.Shapes };

    /// <summary>Returns the write that stores a shape. It does nothing unless the map still has <paramref name="old"/>.</summary>
    /// <param name="map">The map.</param>
    /// <param name="old">The shape that the caller has read, or no bytes if there was none.</param>
    /// <param name="next">The new shape, or no bytes to drop the old one.</param>
    public static Transaction Replace(MapKeys map, ReadOnlyMemory<byte> old, ReadOnlyMemory<byte> next) =>
        new([], [new IndexOperation(IndexAction.SetShape, map.Name, HashOf(old.Span)) { Text = next }], []);

    /// <summary>Returns whether a stored shape is that of a table of EF Core (rule X10).</summary>
    /// <remarks>
    /// It parses nothing, so no bytes can make it fail. JSON escapes each quote inside a text, so the name of a member
    /// cannot look like this property.
    /// </remarks>
    public static bool IsOfTable(ReadOnlySpan<byte> shape) => shape.IndexOf("\"Table\":{"u8) >= 0;

    public static byte[] HashOf(ReadOnlySpan<byte> shape) => SHA256.HashData(shape);
}
