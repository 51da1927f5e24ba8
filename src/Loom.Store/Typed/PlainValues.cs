using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Store.Typed;

/// <summary>
/// The values of keys outside of a map. Text and bytes stay as they are, so that other clients and the configuration
/// read what the caller wrote. All else is JSON.
/// </summary>
internal sealed class PlainValues
    : ILoomSerializer<string>,
        ILoomSerializer<Memory<byte>>,
        ILoomSerializer<ArraySegment<byte>>
{
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ILoomSerializer<T> Of<T>() => Own<T>.Serializer ?? LoomSerializer.Json<T>();

    public static ILoomSerializer<T> Of<T>(JsonTypeInfo<T> type) => Own<T>.Serializer ?? LoomSerializer.Json(type);

    public byte[] Serialize(string value) => Model.Bytes.OfText(value);

    public byte[] Serialize(Memory<byte> value) => value.ToArray();

    public byte[] Serialize(ArraySegment<byte> value) => [.. value];

    string ILoomSerializer<string>.Deserialize(ReadOnlyMemory<byte> bytes) =>
        Unquote(bytes.Span) ?? KeyText.Strict.GetString(bytes.Span);

    Memory<byte> ILoomSerializer<Memory<byte>>.Deserialize(ReadOnlyMemory<byte> bytes) => bytes.ToArray();

    ArraySegment<byte> ILoomSerializer<ArraySegment<byte>>.Deserialize(ReadOnlyMemory<byte> bytes) => bytes.ToArray();

    /// <summary>Null: the bytes are not exactly one JSON string.</summary>
    private static string? Unquote(ReadOnlySpan<byte> bytes)
    {
        try
        {
            Utf8JsonReader reader = new(bytes);
            return bytes is [(byte)'"', .., (byte)'"'] && reader.Read() && reader.BytesConsumed == bytes.Length
                ? reader.GetString()
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static class Own<T>
    {
        public static readonly ILoomSerializer<T>? Serializer = new PlainValues() as ILoomSerializer<T>;
    }
}
