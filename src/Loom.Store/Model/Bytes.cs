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
    /// A text as the value of a plain key. Earlier builds stored all text as JSON, so a read unquotes. A text that is
    /// itself a JSON string must then be quoted again to come back.
    /// </summary>
    public static byte[] OfText(string text)
    {
        byte[] bytes = Strict.GetBytes(text);
        return Unquote(bytes) is null ? bytes : Strict.GetBytes($"\"{JsonEncodedText.Encode(text)}\"");
    }

    /// <summary>Null: the bytes are not exactly one JSON string.</summary>
    public static string? Unquote(ReadOnlySpan<byte> bytes)
    {
        try
        {
            Utf8JsonReader reader = new(bytes);
            return bytes is [(byte)'"', .., (byte)'"'] && reader.Read() && reader.BytesConsumed == bytes.Length
                ? reader.GetString()
                : null;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    public static int Hash(ReadOnlyMemory<byte> bytes, long more) =>
        (int)Crc32C.Append(Crc32C.Append(Crc32C.Start, more), bytes.Span);
}
