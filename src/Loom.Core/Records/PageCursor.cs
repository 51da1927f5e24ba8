using System.Buffers.Binary;
using System.Buffers.Text;

namespace Loom.Store.Records;

/// <summary>
/// The content of a cursor, which says where a page ended: the revision that was read, the direction, and the last key.
/// </summary>
internal readonly record struct PageCursor(Revision Revision, bool IsDescending, ReadOnlyMemory<byte> Key)
{
    private const int KeyOffset = sizeof(long) + 1;

    /// <summary>
    /// Decodes a cursor, and checks that it belongs to this query. A cursor may come from an untrusted client, so it
    /// must not lead out of the query's range.
    /// </summary>
    public static PageCursor Parse(string cursor, KeyRange range, bool isDescending)
    {
        byte[] bytes = Base64Url.IsValid(cursor) ? Base64Url.DecodeFromChars(cursor) : [];
        if (bytes.Length > KeyOffset)
        {
            PageCursor found = new(
                new Revision(BinaryPrimitives.ReadInt64BigEndian(bytes)),
                bytes[sizeof(long)] != 0,
                bytes.AsMemory(KeyOffset)
            );
            if (
                found.Revision.Number > 0
                && found.IsDescending == isDescending
                && found.Key.Span.SequenceCompareTo(range.Start.Span) >= 0
                && found.Key.Span.SequenceCompareTo(range.End.Span) < 0
            )
            {
                return found;
            }
        }

        throw new ArgumentException(
            "The cursor does not belong to this query. Pass LoomPage.NextCursor of the same query, or null for the first page.",
            nameof(cursor)
        );
    }

    public string Write()
    {
        byte[] bytes = new byte[KeyOffset + Key.Length];
        BinaryPrimitives.WriteInt64BigEndian(bytes, Revision.Number);
        bytes[sizeof(long)] = IsDescending ? (byte)1 : (byte)0;
        Key.CopyTo(bytes.AsMemory(KeyOffset));
        return Base64Url.EncodeToString(bytes);
    }
}
