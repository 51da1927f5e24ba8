using System.Buffers.Text;
using System.Security.Cryptography;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>
/// Encodes where a page ended: a hash of the map, the index and the direction, and then the last record's indexed value
/// and id.
/// </summary>
/// <remarks>
/// A cursor may come from a visitor of a web site, who can read and change it. So it holds no key of the store, and no
/// revision: with that, the visitor could read records that have since been deleted or made private.
/// </remarks>
/// <param name="prefix">What all keys or positions of the query start with.</param>
/// <param name="isDescending">The query's direction.</param>
internal readonly struct PageCursor(string prefix, bool isDescending)
{
    private const int TagBytes = 4;

    private byte[] Tag => SHA256.HashData([isDescending ? (byte)1 : (byte)0, .. KeyText.Bytes(prefix)])[..TagBytes];

    /// <summary>Returns the key or position in a cursor, if that is of this query and lies in its range.</summary>
    public byte[] Parse(string cursor, KeyRange range)
    {
        ReadOnlySpan<byte> bytes = Base64Url.IsValid(cursor) ? Base64Url.DecodeFromChars(cursor) : [];
        byte[] key = bytes.StartsWith(Tag) ? [.. KeyText.Bytes(prefix), .. bytes[TagBytes..]] : [];
        return range.Contains(key)
            ? key
            : throw new ArgumentException(
                "The cursor does not belong to this query. Pass LoomPage.NextCursor of the same query, or null for the first page.",
                nameof(cursor)
            );
    }

    public string Write(ReadOnlySpan<byte> last) =>
        Base64Url.EncodeToString([.. Tag, .. last[KeyText.Strict.GetByteCount(prefix)..]]);
}
