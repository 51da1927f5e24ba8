using System.Buffers.Text;
using System.Numerics;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Says where a page starts: behind a place in the order of a query, or before it.</summary>
/// <remarks>
/// <code>
/// cursor = tag (4 bytes), direction (1 byte), [ id, for each sort key its kind (1 byte) and its text ]
/// </code>
/// <para>It holds values and no position in an index, so it outlives that index. The tag is a checksum of the map's name and
/// the sort, without what a release or a request may change: defaults, the members of enums, and constants.</para>
/// <para>A cursor may come from a visitor of a web site, who can read and change it. So it holds no revision: with that, the
/// visitor could read records that have since been deleted or made private.</para>
/// </remarks>
/// <param name="IsBackward">Whether the page ends before the place.</param>
/// <param name="Place">The place, or null for the first page, or the last one.</param>
internal sealed record PageCursor(bool IsBackward, RowPlace? Place)
{
    /// <exception cref="ArgumentException">The text is no cursor of this sort.</exception>
    public static PageCursor Parse(string cursor, string map, RowOrder order)
    {
        try
        {
            using MemoryStream bytes = new(Base64Url.DecodeFromChars(cursor));
            using BinaryReader reader = new(bytes);
            bool hasTag = reader.ReadUInt32() == TagOf(map, order);
            PageCursor read = new(
                reader.ReadBoolean(),
                bytes.Position == bytes.Length ? null : ReadPlace(reader, order)
            );
            return hasTag && bytes.Position == bytes.Length ? read : throw new FormatException();
        }
        catch (Exception damaged) when (damaged is IOException || Evaluator.IsCausedByInput(damaged))
        {
            throw QueryErrors.BadCursor(nameof(cursor));
        }
    }

    public string Write(string map, RowOrder order)
    {
        using MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes);
        writer.Write(TagOf(map, order));
        writer.Write(IsBackward);
        if (Place is { } place)
        {
            writer.Write(KeyText.Of(place.Id));
            foreach (Scalar value in place.Values)
            {
                writer.Write((byte)value.Kind);
                writer.Write(ScalarText.Format(value));
            }
        }

        return Base64Url.EncodeToString(bytes.ToArray());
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

            // This throws for an integer that no type can hold.
            _ = values[i].Kind == ScalarKind.Integer ? StoredScalars.WriteKey(values[i]) : null;
        }

        return new(values, id);
    }

    private static uint TagOf(string map, RowOrder order)
    {
        uint tag = Add(order.IsIdDescending ? 1u : 0u, map);
        foreach (SortKey key in order.Keys)
        {
            tag = Add(BitOperations.Crc32C(tag, key.IsDescending ? 1u : 2u), key.Term);
        }

        return tag;
    }

    private static uint Add(uint tag, Term term)
    {
        string name = term.Kind is TermKind.Member or TermKind.RequiredMember
            ? term.Name!
            : $"{term.Kind}{term.FormKind}{term.Name}{term.Position}";
        return term.Operands.Aggregate(Add(tag, name), Add);
    }

    private static uint Add(uint tag, string text) =>
        text.Aggregate(tag, static (sum, letter) => BitOperations.Crc32C(sum, letter));
}
