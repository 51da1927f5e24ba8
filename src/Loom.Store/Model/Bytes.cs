using System.Text;
using System.Text.Json;
using Loom.Raft.Platform;

namespace Loom.Store.Model;

/// <summary>Keys and values as parts of records, whose own equality would ask where the bytes are.</summary>
internal static class Bytes
{
    /// <summary>Throws at half a surrogate pair. A replacement character would make two keys into one.</summary>
    public static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    /// <summary>
    /// A text as the value of a plain key. Earlier builds stored all text as JSON, so a read unquotes. Quoted text must
    /// then be quoted again to come back.
    /// </summary>
    public static byte[] OfText(string text) =>
        Strict.GetBytes(text is ['"', .., '"'] ? $"\"{JsonEncodedText.Encode(text)}\"" : text);

    public static int Hash(ReadOnlyMemory<byte> bytes, long more) =>
        (int)Crc32C.Append(Crc32C.Append(Crc32C.Start, more), bytes.Span);
}
