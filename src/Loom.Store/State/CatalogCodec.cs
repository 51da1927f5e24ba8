using System.Text;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>Encodes the <see cref="Catalog"/> for checkpoints, snapshots and backups. Entries are never stored.</summary>
/// <remarks>
/// Numbers are little-endian, and each string of bytes follows its length:
/// <code>
/// number of indexes, and for each: map | u8 slot | definition | i64 defined at | start and end of the unbuilt records
///                                  i64 built at | u8 is dropped | i64 used at | i32 verified version | problem | owner
/// number of shapes, and for each:  map | shape | owner
/// </code>
/// </remarks>
internal static class CatalogCodec
{
    // The size of a line without the content of its strings.
    private const int MinIndexBytes = 54;
    private const int MinShapeBytes = 12;

    public static int EncodedBytes(Catalog catalog) =>
        (2 * sizeof(int)) + catalog.All.Sum(EncodedBytes) + catalog.AllShapes.Sum(EncodedBytes);

    public static void Write(WireWriter writer, CatalogIndex[] indexes, CatalogShape[] shapes)
    {
        writer.List(indexes, Write);
        writer.List(shapes, Write);
    }

    public static Catalog Read(ref WireReader reader)
    {
        Catalog indexes = reader
            .List(MinIndexBytes, ReadIndex)
            .Aggregate(Catalog.Empty, static (catalog, index) => catalog.With(index));
        return reader.List(MinShapeBytes, ReadShape).Aggregate(indexes, static (catalog, shape) => catalog.With(shape));
    }

    private static int EncodedBytes(CatalogShape shape) =>
        MinShapeBytes + shape.Map.Length + shape.Shape.Length + Encoding.UTF8.GetByteCount(shape.Owner);

    private static int EncodedBytes(CatalogIndex index) =>
        MinIndexBytes
        + index.Map.Name.Length
        + index.Json.Length
        + index.Unbuilt.Start.Length
        + index.Unbuilt.End.Length
        + index.Problem.Length
        + Encoding.UTF8.GetByteCount(index.Owner);

    private static void Write(WireWriter writer, CatalogShape shape)
    {
        writer.Blob(shape.Map.Span);
        writer.Blob(shape.Shape);
        writer.Text(shape.Owner);
    }

    private static CatalogShape ReadShape(ref WireReader reader) =>
        new(reader.Blob().ToArray(), reader.Blob().ToArray(), reader.Text());

    private static void Write(WireWriter writer, CatalogIndex index)
    {
        writer.Blob(index.Map.Name.Span);
        writer.Byte(index.Slot);
        writer.Blob(index.Json);
        writer.Int64(index.DefinedAt);
        writer.Blob(index.Unbuilt.Start.Span);
        writer.Blob(index.Unbuilt.End.Span);
        writer.Int64(index.BuiltAt);
        writer.Bool(index.IsDropped);
        writer.Int64(index.UsedAt);
        writer.Int32(index.VerifiedVersion);
        writer.Blob(index.Problem);
        writer.Text(index.Owner);
    }

    private static CatalogIndex ReadIndex(ref WireReader reader)
    {
        MapKeys map = new(reader.Blob().ToArray());
        byte slot = reader.Byte();
        byte[] json = reader.Blob().ToArray();
        IndexDefinition definition = IndexDefinition.Read(json)
            ?? throw StateErrors.Damaged("The catalog of indexes", "a definition cannot be read");
        return new(map, slot, json, definition, DefinedAt: reader.Int64())
        {
            Unbuilt = new(reader.Blob().ToArray(), reader.Blob().ToArray()),
            BuiltAt = reader.Int64(),
            IsDropped = reader.Bool(),
            UsedAt = reader.Int64(),
            VerifiedVersion = reader.Int32(),
            Problem = reader.Blob().ToArray(),
            Owner = reader.Text(),
        };
    }
}
