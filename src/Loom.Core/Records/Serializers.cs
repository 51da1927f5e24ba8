using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Store.Model;
using MessagePack;

namespace Loom.Store.Records;

/// <summary>What all typed calls ask of a serializer.</summary>
internal static class Serializers
{
    /// <summary>Serializes a value, unless it is one that a caller passes only by mistake.</summary>
    public static byte[] Write<T>(this ILoomSerializer<T> serializer, T value)
    {
        if (value is null)
        {
            throw new ArgumentNullException(nameof(value), "A record cannot be null. Delete its key instead.");
        }

        if (value is CancellationToken)
        {
            throw new ArgumentException(
                "A cancellation token is no value. Pass the value before the token.",
                nameof(value)
            );
        }

        return Unawaited.IsTask(value) ? throw TypedErrors.NotAwaited() : serializer.Serialize(value);
    }

    /// <summary>
    /// Serializes the value of a key or a map. It also refuses Loom's own results, which are fine elsewhere: the step of
    /// a job may return one.
    /// </summary>
    public static byte[] WriteRecord<T>(this ILoomSerializer<T> serializer, T value) =>
        !typeof(T).IsValueType && value is ILoomResult or IEnumerable<KeyValue>
            ? throw TypedErrors.NoValue(value is ILoomResult ? value.GetType() : typeof(KeyValue))
            : serializer.Write(value);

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

    /// <inheritdoc cref="IKeepsUnknown.Keep"/>
    public static byte[] Keep<T>(
        this ILoomSerializer<T> serializer,
        string key,
        ReadOnlyMemory<byte> stored,
        byte[] next
    ) => serializer is IKeepsUnknown own ? own.Keep(key, stored, next) : next;
}

/// <summary>A serializer that can tell which members of a stored value its type does not know.</summary>
internal interface IKeepsUnknown
{
    /// <summary>The bytes that an update stores: those of the new value, with the unknown members of the stored one.</summary>
    /// <exception cref="LoomException">OutdatedMap: a member cannot be kept.</exception>
    byte[] Keep(string key, ReadOnlyMemory<byte> stored, byte[] next);
}

internal sealed class JsonValues<T> : ILoomSerializer<T>, IKeepsUnknown
{
    private readonly JsonTypeInfo<T> type;

    public JsonValues(JsonTypeInfo<T> type)
    {
        // Not at the first write: a process that only reads would get wrong values too.
        LostDefaults.Require(type, []);
        this.type = type;
    }

    public byte[] Serialize(T value)
    {
        byte[] bytes = JsonSerializer.SerializeToUtf8Bytes(value, type);
        JsonShape.Require(type, value);
        return bytes;
    }

    public T Deserialize(ReadOnlyMemory<byte> bytes) =>
        JsonSerializer.Deserialize(bytes.Span, type) ?? throw new JsonException("The value is null.");

    public byte[] Keep(string key, ReadOnlyMemory<byte> stored, byte[] next) =>
        KnownMembers.Of(type) is { } known ? JsonMerge.Keep(known, key, stored, next) : next;

    /// <summary>The name of a member that <see cref="Deserialize"/> has skipped. Null: it has read the whole value.</summary>
    public string? FirstUnknown(ReadOnlyMemory<byte> stored)
    {
        if (KnownMembers.Of(type) is not { } known)
        {
            return null;
        }

        using JsonDocument value = JsonDocument.Parse(stored, new() { MaxDepth = type.Options.MaxDepth });
        return known.FirstUnknown(value.RootElement);
    }
}

internal sealed class MessagePackValues<T>(MessagePackSerializerOptions options, MessagePackSerializerOptions strict)
    : ILoomSerializer<T>,
        IKeepsUnknown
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

    public byte[] Keep(string key, ReadOnlyMemory<byte> stored, byte[] next)
    {
        try
        {
            _ = MessagePackSerializer.Deserialize<T>(stored, strict);
            return next;
        }
        catch (MessagePackSerializationException wrapped)
        {
            // MessagePack has rare names of its own, as for a hidden member. A type that writes the same bytes lacks none.
            return Serialize(this.Read(key, stored)).AsSpan().SequenceEqual(stored.Span)
                ? next
                : throw TypedErrors.CannotKeep(key, wrapped.GetBaseException().Message, "MessagePack");
        }
    }
}
