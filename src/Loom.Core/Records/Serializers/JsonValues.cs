using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Shapes;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>
/// The serializer for JSON. It refuses a value that would not come back, and keeps unknown members in a write.
/// </summary>
internal sealed class JsonValues<T> : ILoomSerializer<T>, IKeepsUnknown, ITestsItself, IHasShape
{
    private readonly JsonTypeInfo<T> type;

    // Both are null if the values have no members.
    private readonly JsonMemberNames? names;
    private readonly TypeMarks? marks;

    /// <summary>Whether each read must look for a renamed member, because no shape of a map would notice it.</summary>
    private readonly bool looksForRenames;

    // After the first value with an unknown member, each read scans for one, because that is cheaper than an exception.
    private volatile bool hasMetUnknown;

    /// <param name="type">The metadata of the values.</param>
    /// <param name="isPlain">Returns true for a value that need not be read back to test it. If it is null, all values
    /// are read back.</param>
    public JsonValues(JsonTypeInfo<T> type, Func<object, bool>? isPlain = null)
        : this(type, new JsonFormat(type, type, isPlain), hasShape: false)
    {
        // Check now, and not at the first write, because a process that only reads would get wrong values too.
        UnnamedCases.Refuse(names);
        ContextLimits.Require(type, []);
    }

    private JsonValues(JsonTypeInfo<T> type, ValueFormat format, bool hasShape)
    {
        this.type = type;
        Format = format;
        names = JsonMemberNames.Of(type);
        marks = names?.Marks;
        looksForRenames = !hasShape && names?.AllTypes().Any(one => one.Type.Kind == JsonTypeInfoKind.Object) == true;
    }

    public ValueFormat Format { get; }

    /// <summary>The serializer's description of the JSON: which members it has, and under which names.</summary>
    public JsonTypeInfo Contract => type;

    /// <summary>Whether a read is known to run no code of the application, and to convert no former type.</summary>
    public bool OnlyCopiesFields
    {
        get => field && (names?.AllTypes() ?? []).All(one => one.Type.Properties.All(HasOneType));
        init;
    }

    public ValueShape Shape => JsonShapes.Of(type);

    public JsonMemberNames? Names => names;

    /// <summary>The private fields that need a declaration before a value is stored as a record (<see cref="PrivateFields"/>).</summary>
    public string[] ObjectionsToRecord => field ??= ObjectionsTo(names, isRecord: true);

    /// <summary>The same serializer for a map that checks its shape.</summary>
    public JsonValues<T> WithShape =>
        field ??= looksForRenames ? new(type, Format, hasShape: true) { OnlyCopiesFields = OnlyCopiesFields } : this;

    private JsonTypeInfo<T> Strict => field ??= StrictJson.Of(type);

    private string[] ObjectionsToAnyValue => field ??= ObjectionsTo(names, isRecord: false);

    public byte[] Serialize(T value)
    {
        if (value is null)
        {
            return JsonSerializer.SerializeToUtf8Bytes(value, type);
        }

        ValueErrors.ThrowIfAny("Loom", typeof(T), ObjectionsToAnyValue);
        byte[] json = Format.WriteTested(value);
        return marks is null ? json : marks.AfterWrite(json);
    }

    /// <summary>Returns the JSON that <see cref="Serialize"/> would store, without the test that it comes back.</summary>
    public byte[] SerializeUntested(T value)
    {
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(value, type);
        return value is null || marks is null ? json : marks.AfterWrite(json);
    }

    /// <summary>Serializes a value that a reader will ask for by its real type, and tests it as that type.</summary>
    public byte[] SerializeAsItsType(object value)
    {
        JsonTypeInfo actual = type.Options.GetTypeInfo(value.GetType());
        UnnamedCases.Refuse(JsonMemberNames.Of(actual));
        ValueErrors.ThrowIfAny("Loom", actual.Type, ObjectionsTo(JsonMemberNames.Of(actual), isRecord: true));
        return new JsonFormat(type, actual).WriteTested(value);
    }

    public T Deserialize(ReadOnlyMemory<byte> bytes)
    {
        ReadOnlyMemory<byte> json = marks is null ? bytes : marks.BeforeRead(bytes);
        if (looksForRenames && !hasMetUnknown)
        {
            try
            {
                return Read(json, Strict);
            }
            catch (JsonException)
            {
                // The value has an unknown member, or else the read below fails too.
                hasMetUnknown = true;
            }
        }

        if (looksForRenames)
        {
            RequireNoRename(json);
        }

        try
        {
            return Read(json, type);
        }
        catch (JsonException cause) when (FirstMissing(json, static (_, member) => member.IsRequired) is { } missing)
        {
            throw new JsonException(
                $"It lacks {NameOf(missing)}, which has no constant default. To read older values, give that property a [DefaultValue], or make it nullable without an initializer. It must have no [JsonRequired].",
                cause
            );
        }
    }

    public byte[] Keep(string key, ReadOnlyMemory<byte> stored, byte[] next, UnknownMembers unknown) =>
        names is null ? next : JsonMerge.Keep(names, key, stored, next, unknown);

    /// <summary>
    /// Returns the name of a member that <see cref="Deserialize"/> skips in this value, or null if it reads the whole
    /// value.
    /// </summary>
    public string? FirstUnknown(ReadOnlyMemory<byte> stored)
    {
        if (names?.MayHaveUnknown(stored.Span) != true)
        {
            return null;
        }

        using JsonDocument value = JsonDocument.Parse(stored, names.Parsing);
        return names.FirstUnknown(value.RootElement);
    }

    private static string[] ObjectionsTo(JsonMemberNames? names, bool isRecord) =>
        [.. (names?.AllTypes() ?? []).SelectMany(one => PrivateFields.Objections(one.Type, isRecord)).Distinct()];

    private static bool HasOneType(JsonPropertyInfo member) => FormerTypes.Of(member) is null;

    private static string NameOf(JsonPropertyInfo member) =>
        $"{TypeFacts.NameOf(member.DeclaringType)}.{JsonFaults.NameOf(member)}";

    /// <summary>A value that lacks a member is only older than that member, unless it has another one in its place.</summary>
    private void RequireNoRename(ReadOnlyMemory<byte> json)
    {
        if (FirstUnknown(json) is { } unknown && FirstMissing(json, IsAlwaysStored) is { } missing)
        {
            throw new JsonException(
                $"It has the unknown property {KeyText.Show(unknown)}, and lacks {NameOf(missing)}. If you have renamed that property, put [JsonPropertyName] with the stored name on it. If the stored one is not needed, name it in [LoomRemoved] on its class."
            );
        }

        static bool IsAlwaysStored(JsonTypeInfo owner, JsonPropertyInfo member) =>
            StateMembers.Has(member, owner) && StateMembers.IsAlwaysWritten(member);
    }

    private JsonPropertyInfo? FirstMissing(ReadOnlyMemory<byte> json, Func<JsonTypeInfo, JsonPropertyInfo, bool> counts)
    {
        if (names is null)
        {
            return null;
        }

        using JsonDocument value = JsonDocument.Parse(json, names.Parsing);
        return names.FirstMissing(value.RootElement, counts);
    }

    private static T Read(ReadOnlyMemory<byte> json, JsonTypeInfo<T> contract)
    {
        try
        {
            return JsonSerializer.Deserialize(json.Span, contract) ?? throw new JsonException("The value is null.");
        }
        catch
        {
            ReadMembers.Clear();
            throw;
        }
    }
}
