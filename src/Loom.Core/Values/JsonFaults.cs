using System.Collections;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Values;

/// <summary>
/// Finds the part of a value on which System.Text.Json throws, by trying each part alone. It runs only for a value that
/// is refused anyway, so that the message can name the member and give the right advice.
/// </summary>
internal static class JsonFaults
{
    private const int MaxDepth = 32;

    /// <summary>The name of a member in the source, which may differ from its name in JSON.</summary>
    public static string NameOf(JsonPropertyInfo member) =>
        (member.AttributeProvider as MemberInfo)?.Name ?? member.Name;

    /// <summary>Whether the serializer sets a member when it reads, and does not only write it.</summary>
    public static bool IsReadBack(JsonPropertyInfo member, JsonTypeInfo owner) =>
        member.Set is not null
        || member.AssociatedParameter is not null
        || (
            (
                member.ObjectCreationHandling
                ?? owner.PreferredPropertyObjectCreationHandling
                ?? owner.Options.PreferredObjectCreationHandling
            ) == JsonObjectCreationHandling.Populate
            && !member.PropertyType.IsValueType
            && owner.Options.GetTypeInfo(member.PropertyType).CreateObject is not null
        );

    /// <summary>Returns the innermost part of a value for which the serializer throws.</summary>
    /// <param name="declared">The metadata of the member or element that holds the value.</param>
    /// <param name="value">A value that cannot be written, or cannot be read back.</param>
    /// <param name="fault">What the serializer threw for it.</param>
    /// <param name="holders">The objects on the way from the whole value to this one.</param>
    public static Loss Locate(JsonTypeInfo declared, object value, Exception fault, object[] holders)
    {
        Type actual = value.GetType();
        if (holders.Contains(value, ReferenceEqualityComparer.Instance))
        {
            return new(LossKind.Cycle, declared.Type, actual);
        }

        JsonTypeInfo type = WriterOf(declared, actual);
        Loss? inner =
            holders.Length >= MaxDepth ? null
            : type.Kind == JsonTypeInfoKind.Object ? InMembers(type, value, [.. holders, value])
            : InElements(type, value, [.. holders, value]);
        LossKind kind = type.Kind switch
        {
            JsonTypeInfoKind.Object when type.Type.IsAssignableFrom(actual) && type.Type != actual =>
                LossKind.OtherType,
            JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary when fault is NotSupportedException =>
                type.KeyType is { } key && !TypeFacts.IsScalar(key) ? LossKind.Key : LossKind.Collection,
            _ => TypeFacts.IsOfRuntime(actual) ? LossKind.NoFormat : LossKind.Throws,
        };
        return
            inner is null
            || kind == LossKind.OtherType
            || (kind == LossKind.NoFormat && !actual.IsGenericType && !actual.IsArray)
            ? new(kind, declared.Type, actual) { Cause = fault }
            : inner;
    }

    private static JsonTypeInfo WriterOf(JsonTypeInfo declared, Type actual) =>
        Nullable.GetUnderlyingType(declared.Type) == actual
        || declared.PolymorphismOptions?.DerivedTypes.Any(one =>
            one.DerivedType == actual && one.TypeDiscriminator is not null
        ) == true
            ? declared.Options.GetTypeInfo(actual)
            : declared;

    private static Loss? InMembers(JsonTypeInfo type, object value, object[] holders)
    {
        foreach (JsonPropertyInfo member in type.Properties)
        {
            Loss? loss;
            try
            {
                loss = member is { Get: { } get, CustomConverter: null }
                    ? InPart(
                        type.Options.GetTypeInfo(member.PropertyType),
                        get(value),
                        IsReadBack(member, type),
                        holders
                    )
                    : null;
            }
            catch (Exception ofGetter) when (ofGetter is not OutOfMemoryException)
            {
                loss = new(LossKind.Throws, member.PropertyType, member.PropertyType) { Cause = ofGetter };
            }

            if (loss is not null)
            {
                return loss.InMember(type.Type, NameOf(member));
            }
        }

        return null;
    }

    private static Loss? InElements(JsonTypeInfo type, object value, object[] holders)
    {
        // A lazy sequence may throw again, or never end. Only collections are searched.
        IEnumerable? elements =
            type.KeyType is not null ? (value as IDictionary)?.Values
            : value is ICollection || Collections.IsUnordered(value) ? value as IEnumerable
            : null;
        if (type.ElementType is not { } elementType || elements is null)
        {
            return null;
        }

        JsonTypeInfo element = type.Options.GetTypeInfo(elementType);
        return elements
            .Cast<object?>()
            .Select((one, position) => InPart(element, one, isRead: true, holders)?.InElement(position))
            .FirstOrDefault(loss => loss is not null);
    }

    private static Loss? InPart(JsonTypeInfo type, object? part, bool isRead, object[] holders)
    {
        if (part is null)
        {
            return null;
        }

        try
        {
            byte[] json = JsonSerializer.SerializeToUtf8Bytes(part, type);
            if (isRead)
            {
                _ = JsonFormat.Read(json, type);
            }

            return null;
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            return Locate(type, part, fault, holders);
        }
    }
}
