using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Finds the members that the application may see differently than they are stored, and tests them on each record.</summary>
internal static class MemberChecks
{
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>Returns the test of a member, or null if its stored JSON says all, as that of an automatic property does.</summary>
    /// <param name="owner">The type that has the member.</param>
    /// <param name="storedAs">The type as which the owner is read. After a cast, that is its base.</param>
    /// <param name="member">The stored member.</param>
    /// <param name="source">The member that the lambda names, which may be that of a base class or an interface.</param>
    public static TermCheck? Of(JsonTypeInfo owner, JsonTypeInfo storedAs, JsonPropertyInfo member, MemberInfo? source)
    {
        TermCheck? ofGetter =
            source is PropertyInfo property && MayRunCode(owner, storedAs, property)
                ? (json, _) => RequireSameAsField(JsonFormat.Read(json.Bytes, storedAs)!, property, member)
                : null;
        return HasBecomeSet(member) ? ofGetter + ((_, list) => RequireNoRepetition(list, member)) : ofGetter;
    }

    private static bool MayRunCode(JsonTypeInfo owner, JsonTypeInfo storedAs, PropertyInfo named)
    {
        if (TypeFacts.IsOfRuntime(owner.Type) || named.GetMethod is not { } getter)
        {
            return false;
        }

        // Any other resolver stores what the public getter has returned.
        bool storesFields = owner.Options.TypeInfoResolver is StateResolver;
        IEnumerable<Type> types = (
            storedAs.PolymorphismOptions?.DerivedTypes.Select(one => one.DerivedType) ?? []
        ).Append(owner.Type);
        PropertyInfo[] possible = getter.IsVirtual
            ? [.. types.Where(owner.Type.IsAssignableFrom).SelectMany(type => ImplementationsOf(type, named))]
            : [named];
        return Array.Exists(possible, one => IsHandWritten(one) && (storesFields || one.Name != named.Name))
            || (storesFields && getter.IsVirtual && owner.PolymorphismOptions is not null);
    }

    private static bool IsHandWritten(PropertyInfo property) =>
        property.GetMethod is { IsAbstract: false } getter
        && !getter.IsDefined(typeof(CompilerGeneratedAttribute), inherit: false);

    /// <summary>Returns the properties of a type and its bases that a call may reach: overrides, and explicit implementations.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = StateField.KeptByProps)]
    private static IEnumerable<PropertyInfo> ImplementationsOf(Type? type, PropertyInfo named) =>
        type is null
            ? []
            : type.GetProperties(Declared)
                .Where(one =>
                    one.Name == named.Name
                    || (
                        named.DeclaringType!.IsInterface
                        && one.Name.EndsWith("." + named.Name, StringComparison.Ordinal)
                    )
                )
                .Concat(ImplementationsOf(type.BaseType, named));

    private static bool HasBecomeSet(JsonPropertyInfo member) =>
        FormerTypes.Of(member) is not null
        && FormerTypes.ElementOf(member.PropertyType) is not null
        && FormerTypes.FormOfCollection(member.PropertyType) == ShapeForms.Set;

    /// <summary>A set drops the repetitions of the list that it once was, so such a record must be read before it is evaluated.</summary>
    private static void RequireNoRepetition(Scalar list, JsonPropertyInfo member)
    {
        if (
            !list.IsNull
            && ((IEnumerable)JsonFormat.Read(list.Bytes, StateMembers.ContractOf(member))!).Cast<object>().Count()
                != JsonElement.Parse(list.Bytes).GetArrayLength()
        )
        {
            throw new FormatException($"The stored list of {member.Name} has repetitions, which its set drops.");
        }
    }

    private static void RequireSameAsField(object owner, PropertyInfo property, JsonPropertyInfo member)
    {
        object? shown = property.GetValue(owner);

        // A derived type has its own contract, which may store a field that its override hides.
        JsonTypeInfo actual = member.Options.GetTypeInfo(owner.GetType());
        object? stored = actual.Properties.FirstOrDefault(one => one.Name == member.Name)?.Get?.Invoke(owner);
        bool isSame = shown is IEnumerable list and not string
            ? list.Cast<object>().SequenceEqual((stored as IEnumerable)?.Cast<object>() ?? [])
            : Equals(shown, stored);
        if (!isSame)
        {
            throw new FormatException(
                $"The getter of {property.Name} returns another value than its stored field has."
            );
        }
    }
}
