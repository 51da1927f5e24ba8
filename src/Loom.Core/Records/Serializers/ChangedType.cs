using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Shapes;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Compares the values of one member with a <see cref="LoomFormerTypeAttribute"/> under its former and its present type.</summary>
/// <remarks>
/// Most types read a value exactly or throw, as an <c>int</c> does at 2.5. Others would silently round it, move it to the local
/// time zone, or drop a duplicate. Such a value is found by reading it and writing it again.
/// </remarks>
internal sealed class ChangedType
{
    private readonly JsonTypeInfo former;
    private readonly JsonTypeInfo present;
    private readonly Type formerType;
    private readonly bool wasSet;

    private ChangedType(Type formerType, JsonPropertyInfo member)
    {
        FormerName = NameOf(formerType);
        this.formerType = formerType;
        wasSet = HasSet(formerType);
        Type inner = InnermostOf(member.PropertyType);
        present = FormerTypes.ElementOf(member.PropertyType) is null
            ? FormerTypes.ContractOf(inner, StateMembers.ContractOf(member).Options)
            : FormerTypes.ContractOf(inner, member.Options);
        former = FormerTypes.ContractOf(InnermostOf(formerType), member.Options);
    }

    /// <summary>The name of the former type in a mark (<see cref="TypeMarks"/>).</summary>
    public string FormerName { get; }

    /// <summary>Whether the former type may read a new value as another one, or needs it in another form.</summary>
    public bool ChecksWrites => wasSet || KeepsNumber || (former.Type != present.Type && !IsExact(former.Type));

    /// <summary>Whether the present type may read an old value as another one.</summary>
    public bool ChecksReads => former.Type != present.Type && (IsTime(present.Type) || MayChangeOldValue);

    private bool KeepsNumber => FormerTypes.KeepsNumber(former.Type, present.Type);

    private bool MayChangeOldValue =>
        present.Type == typeof(float)
        || present.Type == typeof(double)
        || (present.Type == typeof(decimal) && !IsExact(former.Type))
        || (present.Type.IsEnum && former.Type == typeof(string))
        || (
            !present.Type.IsEnum
            && JsonShapes.HasOwnConverter(present)
            && (TypeFacts.IsNumber(former.Type) || former.Type == typeof(Guid))
        );

    /// <summary>Returns the change that a member declares, or null if it declares none or needs no check for it.</summary>
    public static ChangedType? Of(JsonPropertyInfo member) =>
        FormerTypes.Of(member) is { } type
        && NameOf(type) != NameOf(member.PropertyType)
        && new ChangedType(type, member) is var change
        && (change.ChecksWrites || change.ChecksReads)
            ? change
            : null;

    /// <summary>Names a type as the marks in records do, such as <c>set of Double</c>. This is a stored format.</summary>
    public static string NameOf(Type type) =>
        FormerTypes.ElementOf(type) is { } element
            ? $"{FormerTypes.FormOfCollection(type)} of {NameOf(element)}"
            : TypeFacts.NameOf(type);

    /// <summary>Returns whether a server with the former type would read this value as another one, and get no error.</summary>
    public bool IsMisreadByFormer(JsonNode? value) =>
        (wasSet && IsChangedBySet(value, formerType))
        || (former.Type != present.Type && SingleValuesOf(value).Any(one => IsMisread(one, former)));

    /// <summary>Returns whether the present type would read this stored value as another one, and get no error.</summary>
    public bool IsMisreadByPresent(JsonNode? value) =>
        MayChangeOldValue && SingleValuesOf(value).Any(one => IsMisread(one, present));

    /// <summary>
    /// Gives each UTC time in a value the ending Z, which both types of time read alike on every machine. A
    /// <c>DateTimeOffset</c> would take a time without an offset as local, so that counts as UTC, as it does in an index.
    /// </summary>
    public void NormalizeTimes(JsonNode? value)
    {
        if (!IsTime(present.Type))
        {
            return;
        }

        foreach (
            JsonValue text in SingleValuesOf(value).Where(one => one.GetValueKind() == JsonValueKind.String).ToArray()
        )
        {
            if (UtcTimeOf(JsonElement.Parse(text.ToJsonString())) is { } time)
            {
                Replace(text, JsonNode.Parse(JsonSerializer.SerializeToUtf8Bytes(time, ScalarJson.Default.DateTime)));
            }
        }
    }

    /// <summary>Replaces each name of an enum's value with its number, if the former type is an integer.</summary>
    public void RestoreNumbers(JsonNode? value)
    {
        if (!KeepsNumber)
        {
            return;
        }

        foreach (JsonValue name in SingleValuesOf(value).ToArray())
        {
            Replace(name, JsonNode.Parse(((Enum)name.Deserialize(present)!).ToString("D")));
        }
    }

    private static bool IsSet(Type collection) => FormerTypes.FormOfCollection(collection) == ShapeForms.Set;

    private static bool HasSet(Type type) =>
        FormerTypes.ElementOf(type) is { } element && (IsSet(type) || HasSet(element));

    /// <summary>Returns whether a set at any depth of a former type might drop or reorder the elements of a value.</summary>
    private static bool IsChangedBySet(JsonNode? value, Type type)
    {
        if (FormerTypes.ElementOf(type) is not { } element)
        {
            return false;
        }

        JsonNode?[] elements = value switch
        {
            JsonArray list => [.. list],
            JsonObject dictionary => [.. dictionary.Select(entry => entry.Value)],
            _ => [],
        };
        return (IsSet(type) && elements.Length > 1 && !AreKeptBy(type, elements))
            || Array.Exists(elements, one => IsChangedBySet(one, element));
    }

    /// <summary>
    /// Returns whether a set is certain to keep all elements in their order. That is not known of one that sorts or has its own
    /// comparer, nor of objects and times, whose JSON does not show which are equal.
    /// </summary>
    private static bool AreKeptBy(Type set, JsonNode?[] elements)
    {
        Type element = InnermostOf(set);
        return TypeFacts.IsOfRuntime(set)
            && !set.Name.Contains("Sorted", StringComparison.Ordinal)
            && !IsTime(element)
            && Array.TrueForAll(elements, one => one is null or JsonValue)
            && elements.DistinctBy(KeyOf).Count() == elements.Length;

        static object? KeyOf(JsonNode? one) =>
            one is JsonValue value && value.TryGetValue(out decimal number) ? number : one?.ToJsonString();
    }

    private static bool IsTime(Type type) => type == typeof(DateTime) || type == typeof(DateTimeOffset);

    /// <summary>Returns whether a type reads each JSON value exactly, or else throws.</summary>
    private static bool IsExact(Type type) =>
        type == typeof(string) || type == typeof(bool) || (!type.IsEnum && ShapeForms.IsInteger(type.Name));

    private static Type InnermostOf(Type type) =>
        FormerTypes.ElementOf(type) is { } element ? InnermostOf(element) : Nullable.GetUnderlyingType(type) ?? type;

    private static IEnumerable<JsonValue> SingleValuesOf(JsonNode? value) =>
        value switch
        {
            JsonValue single => [single],
            JsonArray list => list.SelectMany(SingleValuesOf),
            JsonObject dictionary => dictionary.SelectMany(entry => SingleValuesOf(entry.Value)),
            _ => [],
        };

    private static void Replace(JsonNode old, JsonNode? next)
    {
        if (old.Parent is JsonArray list)
        {
            list[old.GetElementIndex()] = next;
        }
        else
        {
            old.Parent![old.GetPropertyName()] = next;
        }
    }

    private static bool IsMisread(JsonValue value, JsonTypeInfo type)
    {
        try
        {
            object? read = value.Deserialize(type);
            return read is DateTime { Kind: DateTimeKind.Local }
                || (
                    read is DateTimeOffset
                    && value.Deserialize(ScalarJson.Default.DateTime).Kind == DateTimeKind.Unspecified
                )
                || (read is not (DateTime or DateTimeOffset) && !IsWrittenAs(read, type, value));
        }
        catch (Exception refusal) when (refusal is not OutOfMemoryException)
        {
            // A server with that type gets this error too.
            return false;
        }
    }

    private static bool IsWrittenAs(object? read, JsonTypeInfo type, JsonValue value) =>
        read is not (float.PositiveInfinity or float.NegativeInfinity)
        && JsonElement.DeepEquals(
            JsonSerializer.SerializeToElement(read, type),
            JsonElement.Parse(value.ToJsonString())
        );

    /// <summary>Returns the time that a text stands for, or null if it is no time or has another offset than zero.</summary>
    private DateTime? UtcTimeOf(JsonElement text) =>
        !text.TryGetDateTime(out DateTime time) ? null
        : time.Kind == DateTimeKind.Unspecified
            ? (present.Type == typeof(DateTime) ? null : DateTime.SpecifyKind(time, DateTimeKind.Utc))
        : text.GetDateTimeOffset() is { Offset.Ticks: 0 } utc ? utc.UtcDateTime
        : null;
}
