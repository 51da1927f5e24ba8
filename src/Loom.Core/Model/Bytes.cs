using System.Text;
using Loom.Platform;

namespace Loom.Store.Model;

/// <summary>Keys and values as parts of records, whose own equality would ask where the bytes are.</summary>
internal static class Bytes
{
    /// <summary>Throws at half a surrogate pair. A replacement character would make two keys into one.</summary>
    public static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    public static int Hash(ReadOnlyMemory<byte> bytes, long more) =>
        (int)Crc32C.Append(Crc32C.Append(Crc32C.Start, more), bytes.Span);
}
