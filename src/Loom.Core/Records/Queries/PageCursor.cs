using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Says where a page starts: behind a place in the order of a query, or before it.</summary>
/// <remarks>
/// <code>
/// cursor = direction (1 byte), whether it has a place (1 byte), [ id, for each sort key its kind (1 byte) and its text ]
/// </code>
/// <para>It holds values and no position in an index, so it outlives that index. It holds no revision, so an old link never
/// shows records that have since been deleted or made private. It leaves the process only through <see cref="CursorCipher"/>.</para>
/// </remarks>
/// <param name="IsBackward">Whether the page ends before the place.</param>
/// <param name="Place">The place, or null for the first page, or the last one.</param>
internal sealed record PageCursor(bool IsBackward, RowPlace? Place)
{
    /// <summary>Parses the cursor at the start of some bytes.</summary>
    public static PageCursor Read(byte[] cursor, RowOrder order)
    {
        using MemoryStream bytes = new(cursor);
        using BinaryReader reader = new(bytes);
        return new(reader.ReadBoolean(), reader.ReadBoolean() ? ReadPlace(reader, order) : null);
    }

    public byte[] Write()
    {
        using MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes);
        writer.Write(IsBackward);
        writer.Write(Place is not null);
        if (Place is { } place)
        {
            writer.Write(KeyText.Of(place.Id));
            foreach (Scalar value in place.Values)
            {
                writer.Write((byte)value.Kind);
                writer.Write(ScalarText.Format(value));
            }
        }

        return bytes.ToArray();
    }

    private static RowPlace ReadPlace(BinaryReader reader, RowOrder order)
    {
        byte[] id = KeyText.Bytes(reader.ReadString());
        Scalar[] values = new Scalar[order.Keys.Length];
        for (int i = 0; i < values.Length; i++)
        {
            ScalarKind kind = (ScalarKind)reader.ReadByte();
            values[i] =
                kind < ScalarKind.Json ? ScalarText.Parse(kind, reader.ReadString()) : throw new FormatException();
        }

        return new(values, id);
    }
}
