using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Refuses the types whose stored records a <c>JsonSerializerContext</c> would read wrongly.</summary>
/// <remarks>
/// <para>The round-trip test of a value cannot find these faults, because the record in question was written by another
/// version or another process. There are three:</para>
/// <list type="bullet">
/// <item>A context in a library that was compiled for .NET 10 or earlier sets each <c>init</c> property, also one that
/// the JSON lacks. So an older record would get 0 or null in place of the property's default.</item>
/// <item>Any context passes 0 or null for a constructor parameter whose default is only in a <c>[DefaultValue]</c>.</item>
/// <item>The context skips a private setter. So a stored 100 would be read as 0, which an update would then write
/// back.</item>
/// </list>
/// </remarks>
internal static class ContextLimits
{
    /// <summary>
    /// Checks a type and all types in it. The set <paramref name="seen"/> holds those that were checked already.
    /// </summary>
    /// <exception cref="NotSupportedException">The type, or one in it, has such a property.</exception>
    public static void Require(JsonTypeInfo type, HashSet<Type> seen)
    {
        if (
            type.Kind == JsonTypeInfoKind.None
            || type.Options.TypeInfoResolver is StateResolver
            || !seen.Add(type.Type)
        )
        {
            return;
        }

        if (type.Properties.FirstOrDefault(member => LosesDefault(member, type)) is { } lost)
        {
            throw ValueErrors.Refuse(
                $"A JsonSerializerContext ignores the default of {type.Type.Name}.{JsonFaults.NameOf(lost)} in a record that lacks this property",
                "Compile the context for .NET 11, or replace the property's init with set."
            );
        }

        if (type.Properties.FirstOrDefault(LosesDeclaredDefault) is { } declared)
        {
            throw ValueErrors.Refuse(
                $"A JsonSerializerContext ignores the [DefaultValue] of {type.Type.Name}.{JsonFaults.NameOf(declared)} in a record that lacks this property",
                declared.AssociatedParameter is not { IsMemberInitializer: true }
                    ? "Give its constructor parameter that default. Or make it a property with set that is no parameter."
                    : "Declare it as a property with set, and do not mark it as required."
            );
        }

        if (type.Properties.FirstOrDefault(member => HasSkippedSetter(member, type)) is { } skipped)
        {
            throw ValueErrors.Refuse(
                $"A JsonSerializerContext would store {type.Type.Name}.{JsonFaults.NameOf(skipped)} and not read it back, because its setter is not public",
                "Give it a public setter, or a parameter in a [JsonConstructor]. Only if it need not be stored, mark it with [JsonIgnore]."
            );
        }

        Type?[] inner =
        [
            Nullable.GetUnderlyingType(type.Type) ?? type.ElementType,
            .. type
                .Properties.Where(member => JsonMemberNames.IsNested(member, type))
                .Select(member => member.PropertyType),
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

    /// <summary>Returns whether a member has a <c>[DefaultValue]</c> that Loom cannot set in this context, because it has no setter to call.</summary>
    private static bool LosesDeclaredDefault(JsonPropertyInfo member)
    {
        object? zero = TypeFacts.ZeroOf(member.PropertyType);
        return member is { IsRequired: false, Get: not null, AssociatedParameter: { } parameter }
            && ContextState.TryFindDeclared(member, out object? declared)
            && !Equals(declared ?? zero, parameter.DefaultValue ?? zero);
    }

    private static bool HasSkippedSetter(JsonPropertyInfo member, JsonTypeInfo owner) =>
        member.Get is not null
        && !owner.Type.IsAbstract
        && !JsonFaults.IsReadBack(member, owner)
        && Array.Exists(StateField.Of(owner.Type), field =>
            field is { IsAutomatic: true, IsIgnored: false, Property.CanWrite: true }
            && field.Name == JsonFaults.NameOf(member)
        );

    /// <summary>
    /// Returns whether a member is an <c>init</c> property with a default value. Only a blank object shows the default, so
    /// without one the property is assumed to have it.
    /// </summary>
    private static bool LosesDefault(JsonPropertyInfo member, JsonTypeInfo owner)
    {
        if (
            member is not { AssociatedParameter.IsMemberInitializer: true, IsRequired: false, Get: not null }
            || StateMembers.IsMandatory(member)
            || (owner.Type.IsValueType && owner.ConstructorAttributeProvider is null)
        )
        {
            return false;
        }

        return !BlankObjects.TryRead(owner, BlankObjects.TryCreate(owner), member, out object? value)
            || !RuntimeHelpers.Equals(value, TypeFacts.ZeroOf(member.PropertyType));
    }
}
