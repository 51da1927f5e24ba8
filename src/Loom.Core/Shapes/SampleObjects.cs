using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Shapes;

/// <summary>Makes objects of a class by reading sample records, to learn what only running its code can tell.</summary>
internal sealed class SampleObjects(JsonTypeInfo owner)
{
    /// <summary>Whether a read passes stored values to code of the application, which may compute a default from them.</summary>
    private bool RunsCodeOnValues => owner.CreateObject is null || owner.OnDeserialized is not null;

    /// <summary>
    /// Reads records that lack a member, and returns at least two objects, or none if the class accepts no such record. The
    /// records differ in their other members where that may matter.
    /// </summary>
    public object[] TryReadWithout(JsonPropertyInfo member)
    {
        Func<object?>[] reads =
        [
            () => TryRead(_ => false, isFilled: false),
            () => RunsCodeOnValues ? TryRead(one => one != member, isFilled: false) : null,
            () => RunsCodeOnValues ? TryRead(one => one != member, isFilled: true) : null,
        ];
        return [.. reads.Concat(reads).Select(read => read()).OfType<object>()];
    }

    /// <summary>Reads a record with all members. It returns null if the class refuses that.</summary>
    public object? TryReadWhole() => TryRead(_ => true, isFilled: false) ?? TryRead(_ => true, isFilled: true);

    private static void WriteSample(Utf8JsonWriter writer, JsonTypeInfo held, bool isFilled)
    {
        Type type = Nullable.GetUnderlyingType(held.Type) ?? held.Type;
        if (held.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary)
        {
            writer.WriteRawValue(held.Kind == JsonTypeInfoKind.Enumerable ? "[]" : "{}");
        }
        else if (isFilled && (TypeFacts.IsNumber(type) || type == typeof(string) || type == typeof(bool)))
        {
            JsonSerializer.Serialize(writer, Convert.ChangeType(1, type, CultureInfo.InvariantCulture), held);
        }
        else
        {
            JsonSerializer.Serialize(writer, type == typeof(string) ? "" : TypeFacts.ZeroOf(held.Type), held);
        }
    }

    private static object? Try(Func<object?> read)
    {
        try
        {
            return read();
        }
        catch (Exception refusal) when (refusal is not OutOfMemoryException)
        {
            // The application's constructor or converter refuses the sample, with an exception of its choice.
            ReadMembers.Clear();
            return null;
        }
    }

    /// <summary>Reads a record with the required members and the chosen ones, whose values are empty or else 1.</summary>
    private object? TryRead(Func<JsonPropertyInfo, bool> isPresent, bool isFilled)
    {
        JsonPropertyInfo[] members =
        [
            .. owner.Properties.Where(one => one.IsRequired || (StateMembers.Has(one, owner) && isPresent(one))),
        ];
        return Try(() => ReadJson(members, isFilled))
            ?? (owner.CreateObject is null ? null : Try(() => ReadFields(members)));
    }

    private object? ReadJson(JsonPropertyInfo[] members, bool isFilled)
    {
        using MemoryStream json = new();
        using (Utf8JsonWriter writer = new(json))
        {
            writer.WriteStartObject();
            foreach (JsonPropertyInfo member in members)
            {
                writer.WritePropertyName(member.Name);
                WriteSample(writer, StateMembers.ContractOf(member), isFilled);
            }

            writer.WriteEndObject();
        }

        return JsonSerializer.Deserialize(json.ToArray(), owner);
    }

    /// <summary>Builds an object as a read does, but without converters, because that of a value object refuses an empty value.</summary>
    private object ReadFields(JsonPropertyInfo[] members)
    {
        object sample = owner.CreateObject!();
        owner.OnDeserializing?.Invoke(sample);
        foreach (JsonPropertyInfo member in members)
        {
            member.Set!(sample, TypeFacts.ZeroOf(member.PropertyType));
        }

        owner.OnDeserialized?.Invoke(sample);
        return sample;
    }
}
