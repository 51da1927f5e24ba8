using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Store.Records;

/// <summary>
/// The code of a JsonSerializerContext sets each <c>init</c> property, also one that the JSON lacks. So an older record
/// would get 0 or null in place of the property's default (findings/json-context-init-default.sh).
/// </summary>
internal static class LostDefaults
{
    /// <exception cref="NotSupportedException">The type, or one in it, has such a property with a default.</exception>
    public static void Require(JsonTypeInfo type, HashSet<Type> seen)
    {
        if (type.Kind == JsonTypeInfoKind.None || !seen.Add(type.Type))
        {
            return;
        }

        if (type.Properties.FirstOrDefault(member => LosesDefault(member, type)) is { } lost)
        {
            throw LostMembers.Refuse(
                $"A JsonSerializerContext ignores the default of {type.Type.Name}.{JsonShape.NameOf(lost)} in a record that lacks this property",
                "Replace its init with set, or make it a constructor parameter with that default."
            );
        }

        Type?[] inner =
        [
            Nullable.GetUnderlyingType(type.Type) ?? type.ElementType,
            .. type.Properties.Where(member => JsonShape.IsNested(member, type)).Select(member => member.PropertyType),
            .. type.PolymorphismOptions?.DerivedTypes.Select(named => named.DerivedType) ?? [],
        ];
        foreach (Type one in inner.OfType<Type>())
        {
            if (type.Options.TryGetTypeInfo(one, out JsonTypeInfo? info))
            {
                Require(info, seen);
            }
        }
    }

    /// <summary>Only a new object shows a default. If none can be made, the property may have one.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2072", Justification = "The getter boxes this struct, so it exists.")]
    private static bool LosesDefault(JsonPropertyInfo member, JsonTypeInfo owner)
    {
        if (member is not { AssociatedParameter.IsMemberInitializer: true, IsRequired: false, Get: { } get })
        {
            return false;
        }

        if (owner.ConstructorAttributeProvider is not ConstructorInfo constructor)
        {
            return !owner.Type.IsValueType;
        }

        try
        {
            object? value = get(constructor.Invoke([.. constructor.GetParameters().Select(SampleOf)]));
            return value is not null
                && (
                    !member.PropertyType.IsValueType
                    || Nullable.GetUnderlyingType(member.PropertyType) is not null
                    || !value.Equals(RuntimeHelpers.GetUninitializedObject(member.PropertyType))
                );
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return true;
        }
    }

    /// <summary>Not 0 or null where that is easy, because a default may be computed from a parameter.</summary>
    private static object? SampleOf(ParameterInfo parameter) =>
        parameter.ParameterType is { IsEnum: false } type
        && Type.GetTypeCode(type) is (>= TypeCode.Boolean and <= TypeCode.Decimal) or TypeCode.String
            ? Convert.ChangeType(1, type, CultureInfo.InvariantCulture)
            : null;
}
