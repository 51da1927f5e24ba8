using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Store.Values;

namespace Loom.Store.Records;

/// <summary>The serializer for JSON. It refuses a value that would not come back, and keeps unknown members in an update.</summary>
internal sealed class JsonValues<T> : ILoomSerializer<T>, IKeepsUnknown, ITestsItself
{
    private readonly JsonTypeInfo<T> type;

    /// <param name="type">The metadata of the values.</param>
    /// <param name="isPlain">Tells which values need not be read back. Null if all do.</param>
    public JsonValues(JsonTypeInfo<T> type, Func<object, bool>? isPlain = null)
    {
        // Not at the first write: a process that only reads would get wrong values too.
        ContextLimits.Require(type, []);
        this.type = type;
        Format = new JsonFormat(type, type, isPlain);
    }

    public ValueFormat Format { get; }

    public byte[] Serialize(T value) =>
        value is null ? JsonSerializer.SerializeToUtf8Bytes(value, type) : Format.WriteTested(value);

    /// <summary>Serializes a value that a reader will ask for by its real type, and tests it as that type.</summary>
    public byte[] SerializeAsItsType(object value) =>
        new JsonFormat(type, type.Options.GetTypeInfo(value.GetType())).WriteTested(value);

    public T Deserialize(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            return JsonSerializer.Deserialize(bytes.Span, type) ?? throw new JsonException("The value is null.");
        }
        catch
        {
            ReadMembers.Clear();
            throw;
        }
    }

    public byte[] Keep(string key, ReadOnlyMemory<byte> stored, byte[] next) =>
        KnownMembers.Of(type) is { } known ? JsonMerge.Keep(known, key, stored, next) : next;

    /// <summary>The name of a member that <see cref="Deserialize"/> has skipped, or null if it has read the whole value.</summary>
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
