using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Shapes;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>
/// The serializer for JSON. It refuses a value that would not come back, and keeps unknown members in an update.
/// </summary>
internal sealed class JsonValues<T> : ILoomSerializer<T>, IKeepsUnknown, ITestsItself, IHasShape
{
    private readonly JsonTypeInfo<T> type;

    /// <param name="type">The metadata of the values.</param>
    /// <param name="isPlain">Returns true for a value that need not be read back to test it. If it is null, all values
    /// are read back.</param>
    public JsonValues(JsonTypeInfo<T> type, Func<object, bool>? isPlain = null)
    {
        // Check now, and not at the first write, because a process that only reads would get wrong values too.
        ContextLimits.Require(type, []);
        this.type = type;
        Format = new JsonFormat(type, type, isPlain);
    }

    public ValueFormat Format { get; }

    /// <summary>The serializer's description of the JSON: which members it has, and under which names.</summary>
    public JsonTypeInfo Contract => type;

    public ValueShape Shape => JsonShapes.Of(type);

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
        JsonMemberNames.Of(type) is { } known ? JsonMerge.Keep(known, key, stored, next) : next;

    /// <summary>
    /// Returns the name of a member that <see cref="Deserialize"/> skips in this value, or null if it reads the whole
    /// value.
    /// </summary>
    public string? FirstUnknown(ReadOnlyMemory<byte> stored)
    {
        if (JsonMemberNames.Of(type) is not { } known)
        {
            return null;
        }

        using JsonDocument value = JsonDocument.Parse(stored, new() { MaxDepth = type.Options.MaxDepth });
        return known.FirstUnknown(value.RootElement);
    }
}
