using System.Collections;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Values;

/// <summary>Finds the value under which an index holds the records that are older than the indexed member.</summary>
/// <remarks>
/// The value becomes part of the index's definition, so every process must find the same one. A declaration is safe:
/// <c>[DefaultValue]</c>, or the default of a constructor parameter. An initializer is code, and a number or text from
/// it may be the time or the machine's name. So its result counts only if it is empty, zero, a bool or an enum.
/// </remarks>
internal static class MemberDefaults
{
    /// <summary>Returns whether the default of a member is known.</summary>
    /// <param name="owner">The type that has the member.</param>
    /// <param name="member">The member.</param>
    /// <param name="held">How the member's value is serialized.</param>
    /// <param name="json">The default as JSON, or null if it is null or not known.</param>
    public static bool TryFind(JsonTypeInfo owner, JsonPropertyInfo member, JsonTypeInfo held, out JsonElement? json)
    {
        json = null;
        try
        {
            if (DeclaredOf(owner, member) is [var declared])
            {
                object? converted = Converted(declared, held.Type);
                bool isTrue = !ReadsOther(owner, member, converted);
                json = isTrue ? JsonOf(converted, held) : null;
                return isTrue;
            }

            // A record without a required member cannot be read. With zero, making it optional keeps the definition.
            object? value = member.IsRequired ? ZeroOf(held.Type) : member.Get!(ReadSmallest(owner));
            bool isConstant =
                value is bool or Enum
                || Equals(value, ZeroOf(held.Type))
                || held.Kind == JsonTypeInfoKind.Object
                || (value is IEnumerable list && !list.Cast<object>().Any());
            json = isConstant ? JsonOf(value, held) : null;
            return isConstant;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // The application's constructor or converter refuses an empty value, with an exception of its choice.
            return false;
        }
    }

    /// <summary>Returns the declared default, which may be null, as one element. Without a declaration there is none.</summary>
    [UnconditionalSuppressMessage(
        "Trimming",
        "IL2075",
        Justification = "A context keeps the constructor that it calls."
    )]
    private static object?[] DeclaredOf(JsonTypeInfo owner, JsonPropertyInfo member)
    {
        MemberInfo? source = member.AttributeProvider as MemberInfo;
        if (source?.GetCustomAttribute<DefaultValueAttribute>() is { } attribute)
        {
            return [attribute.Value];
        }

        ParameterInfo? parameter = owner
            .Type.GetConstructors()
            .SelectMany(one => one.GetParameters())
            .FirstOrDefault(one =>
                one.HasDefaultValue && string.Equals(one.Name, source?.Name, StringComparison.OrdinalIgnoreCase)
            );

        // A null is often replaced, as in "tags ?? []", so only a read shows that default.
        return parameter is { DefaultValue: { } value } ? [value] : [];
    }

    /// <summary>Returns whether a read shows that a declared default is not the real one.</summary>
    private static bool ReadsOther(JsonTypeInfo owner, JsonPropertyInfo member, object? declared)
    {
        try
        {
            return !member.IsRequired && !Equals(member.Get!(ReadSmallest(owner)), declared);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // The type cannot be read from an empty object, so the declaration is all that is known.
            return false;
        }
    }

    private static object? Converted(object? value, Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        return value switch
        {
            null => null,
            _ when type.IsEnum => Enum.ToObject(type, value),
            _ => Convert.ChangeType(value, type, System.Globalization.CultureInfo.InvariantCulture),
        };
    }

    /// <summary>Serializes a default. An object becomes an empty one, in which each member has its own default.</summary>
    private static JsonElement? JsonOf(object? value, JsonTypeInfo held) =>
        value switch
        {
            null => null,
            _ when held.Kind == JsonTypeInfoKind.Object => JsonElement.Parse("{}"),
            _ => JsonSerializer.SerializeToElement(value, held),
        };

    /// <summary>Deserializes an object that has only its required members.</summary>
    private static object ReadSmallest(JsonTypeInfo owner) =>
        ReadSample(owner, owner.Properties.Where(one => one.IsRequired));

    /// <summary>Deserializes an object that has only these members, each with an empty value.</summary>
    public static object ReadSample(JsonTypeInfo owner, IEnumerable<JsonPropertyInfo> members)
    {
        using MemoryStream json = new();
        using (Utf8JsonWriter writer = new(json))
        {
            writer.WriteStartObject();
            foreach (JsonPropertyInfo member in members)
            {
                writer.WritePropertyName(member.Name);
                WriteEmpty(writer, StateMembers.ContractOf(member));
            }

            writer.WriteEndObject();
        }

        try
        {
            return JsonSerializer.Deserialize(json.ToArray(), owner)!;
        }
        catch
        {
            ReadMembers.Clear();
            throw;
        }
    }

    private static void WriteEmpty(Utf8JsonWriter writer, JsonTypeInfo held)
    {
        if (held.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary)
        {
            writer.WriteRawValue(held.Kind == JsonTypeInfoKind.Enumerable ? "[]" : "{}");
        }
        else
        {
            JsonSerializer.Serialize(writer, held.Type == typeof(string) ? "" : ZeroOf(held.Type), held);
        }
    }

    [UnconditionalSuppressMessage(
        "Trimming",
        "IL2067",
        Justification = "The serializer boxes this struct, so it exists."
    )]
    public static object? ZeroOf(Type type) =>
        type.IsValueType && Nullable.GetUnderlyingType(type) is null
            ? RuntimeHelpers.GetUninitializedObject(type)
            : null;
}
