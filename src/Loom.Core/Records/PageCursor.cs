using System.Buffers.Binary;
using System.Buffers.Text;

namespace Loom.Store.Records;

/// <summary>Where a page ended: the revision that was read, and the last key.</summary>
internal readonly record struct PageCursor(Revision Revision, ReadOnlyMemory<byte> Key)
{
    /// <summary>A cursor may come from a stranger. It must not lead out of the range of the query.</summary>
    public static PageCursor Parse(string cursor, KeyRange range)
    {
        byte[] bytes = Base64Url.IsValid(cursor) ? Base64Url.DecodeFromChars(cursor) : [];
        if (bytes.Length > sizeof(long))
        {
            PageCursor found = new(
                new Revision(BinaryPrimitives.ReadInt64BigEndian(bytes)),
                bytes.AsMemory(sizeof(long))
            );
            if (
                found.Revision.Number > 0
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
        byte[] bytes = new byte[sizeof(long) + Key.Length];
        BinaryPrimitives.WriteInt64BigEndian(bytes, Revision.Number);
        Key.CopyTo(bytes.AsMemory(sizeof(long)));
        return Base64Url.EncodeToString(bytes);
    }
}
