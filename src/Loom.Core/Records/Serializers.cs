using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using MessagePack;

namespace Loom.Store.Records;

/// <summary>What all typed calls ask of a serializer.</summary>
internal static class Serializers
{
    public static byte[] Write<T>(this ILoomSerializer<T> serializer, T value) =>
        value is null
            ? throw new ArgumentNullException(nameof(value), "A record cannot be null. Delete its key instead.")
        : value is CancellationToken
            ? throw new ArgumentException(
                "A cancellation token is no value. Pass the value before the token.",
                nameof(value)
            )
        : serializer.Serialize(value);

    public static T Read<T>(this ILoomSerializer<T> serializer, string key, ReadOnlyMemory<byte> bytes)
    {
        try
        {
            return serializer.Deserialize(bytes);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw TypedErrors.Unreadable(key, typeof(T), exception);
        }
    }
}

internal sealed class JsonValues<T>(JsonTypeInfo<T> type) : ILoomSerializer<T>
{
    public byte[] Serialize(T value)
    {
        byte[] bytes = JsonSerializer.SerializeToUtf8Bytes(value, type);
        JsonShape.Require(type, value);
        return bytes;
    }

    public T Deserialize(ReadOnlyMemory<byte> bytes) =>
        JsonSerializer.Deserialize(bytes.Span, type) ?? throw new JsonException("The value is null.");
}

internal sealed class MessagePackValues<T>(MessagePackSerializerOptions options) : ILoomSerializer<T>
{
    public byte[] Serialize(T value)
    {
        try
        {
            return MessagePackSerializer.Serialize(value, options);
        }
        catch (MessagePackSerializationException wrapped) when (wrapped.InnerException is NotSupportedException refusal)
        {
            throw new NotSupportedException(refusal.Message, wrapped);
        }
    }

    public T Deserialize(ReadOnlyMemory<byte> bytes) =>
        MessagePackSerializer.Deserialize<T>(bytes, options) ?? throw new FormatException("The value is null.");
}
