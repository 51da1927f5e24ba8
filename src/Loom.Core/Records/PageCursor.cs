using System.Buffers.Text;

namespace Loom.Store.Records;

/// <summary>The content of a cursor, which says where a page ended: one byte for the direction, and the last key.</summary>
/// <remarks>
/// A cursor may come from a visitor of a web site, who can change it. So it holds no revision: with that, the visitor
/// could read records that have since been deleted or made private.
/// </remarks>
internal readonly record struct PageCursor(bool IsDescending, ReadOnlyMemory<byte> Key)
{
    /// <summary>Decodes a cursor, and checks that it has the query's direction and lies in the query's range.</summary>
    public static PageCursor Parse(string cursor, KeyRange range, bool isDescending)
    {
        byte[] bytes = Base64Url.IsValid(cursor) ? Base64Url.DecodeFromChars(cursor) : [];
        if (bytes.Length > 1 && bytes[0] == DirectionOf(isDescending))
        {
            ReadOnlyMemory<byte> key = bytes.AsMemory(1);
            if (key.Span.SequenceCompareTo(range.Start.Span) >= 0 && key.Span.SequenceCompareTo(range.End.Span) < 0)
            {
                return new PageCursor(isDescending, key);
            }
        }

        throw new ArgumentException(
            "The cursor does not belong to this query. Pass LoomPage.NextCursor of the same query, or null for the first page.",
            nameof(cursor)
        );
    }

    public string Write() => Base64Url.EncodeToString([DirectionOf(IsDescending), .. Key.Span]);

    private static byte DirectionOf(bool isDescending) => isDescending ? (byte)1 : (byte)0;
}
