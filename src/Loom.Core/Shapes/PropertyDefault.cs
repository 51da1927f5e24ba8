using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Shapes;

/// <summary>How Loom knows the default of a property.</summary>
internal enum DefaultSource
{
    /// <summary>An attribute or a parameter gives it, or it is that of the property's type.</summary>
    Certain,

    /// <summary>The parameterless constructor gives it, and may give another in another process, as with the present year.</summary>
    Constructor,

    /// <summary>It is that of the property's type, but a constructor that Loom cannot run may give new objects another value.</summary>
    Assumed,
}

/// <summary>What a class reads from a record that lacks one of its properties.</summary>
/// <remarks>The shape and each index take the default from here. It comes from declarations and from <see cref="BlankObjects"/>.</remarks>
/// <param name="Json">The default, or null if there is no one value that each read gives.</param>
/// <param name="IsRequired">Whether each record must have the property. Without it a read would fail, give another value each
/// time, or put null into a reference that may not be null.</param>
[UnconditionalSuppressMessage(
    "Trimming",
    "IL2026",
    Justification = "A constructor that was trimmed gives no object a value."
)]
[UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Only a program with reflection has a StateResolver.")]
internal sealed record PropertyDefault(JsonElement? Json, bool IsRequired)
{
    private static readonly ConditionalWeakTable<JsonPropertyInfo, PropertyDefault> Known = [];

    private static readonly PropertyDefault None = new(null, IsRequired: true);

    /// <summary>The result for a default that only a constructor with parameters knows, or that a converter cannot write.</summary>
    private static readonly PropertyDefault NotKnown = new(null, IsRequired: false);

    public DefaultSource Source { get; private init; }

    /// <summary>Whether a read gives the default only if the JSON has it, because the reader itself may set another value.</summary>
    public bool MustBeFilled { get; private init; }

    public static PropertyDefault Of(JsonPropertyInfo member, JsonTypeInfo owner) =>
        Known.GetValue(member, _ => member.IsRequired ? None : TryMeasure(member, owner));

    /// <summary>
    /// Returns a value that the class gives new objects, and that an error can propose as the default: that of a constructor
    /// parameter which a read does not use, or a time that two blank objects share. It returns null if there is none.
    /// </summary>
    public static JsonElement? ProposalFor(JsonPropertyInfo member, JsonTypeInfo owner)
    {
        object? value = ArgumentOf(member, new Constructors(owner.Type).Usual);
        if (
            StateMembers.IsDrawn(member)
            && TypeFacts.IsScalar(member.PropertyType)
            && BlankObjects.TryRead(owner, BlankObjects.TryCreate(owner), member, out object? first)
            && BlankObjects.TryRead(owner, BlankObjects.TryCreate(owner), member, out object? second)
            && Equals(first, second)
        )
        {
            value = first;
        }

        return value is null ? null : Certain(member, value).Json;
    }

    private static PropertyDefault TryMeasure(JsonPropertyInfo member, JsonTypeInfo owner)
    {
        try
        {
            return Measure(member, owner);
        }
        catch (Exception refusal) when (refusal is not OutOfMemoryException)
        {
            return NotKnown;
        }
    }

    private static PropertyDefault Measure(JsonPropertyInfo member, JsonTypeInfo owner)
    {
        bool storesFields = owner.Options.TypeInfoResolver is StateResolver && StateContract.Covers(owner);
        Constructors constructors = new(owner.Type);
        if (!storesFields && ContextState.TryFindDeclared(member, out object? declared))
        {
            return Certain(member, declared);
        }

        if (!storesFields && member.AssociatedParameter is { } parameter)
        {
            return Certain(member, parameter.DefaultValue);
        }

        if (
            storesFields
            && !StateMembers.HasDeclaredDefault(member)
            && constructors.Marked is { } marked
            && ArgumentOf(member, [marked]) is { } argument
        )
        {
            return Certain(member, argument);
        }

        if (!BlankObjects.TryRead(owner, BlankObjects.TryCreate(owner), member, out object? value))
        {
            return Unseen(member, value: null, runsConstructor: true);
        }

        if (StateMembers.HasDeclaredDefault(member))
        {
            return Certain(member, value);
        }

        if (constructors.HasParameterless)
        {
            return Constructed(member, owner, value);
        }

        bool isArgument =
            StateMembers.IsMandatory(member)
            || TypeFacts.IsOfRuntime(owner.Type)
            || constructors.Usual.All(one => Array.Exists(one.GetParameters(), each => Binds(each, member)));

        // A context creates a struct without calling its constructor, and so without the defaults of its parameters.
        bool skipsDefault = ArgumentOf(member, constructors.Usual) is { } skipped && !skipped.Equals(value);
        return isArgument && !skipsDefault
            ? Certain(member, value)
            : Unseen(member, value, storesFields && constructors.Marked is not null);
    }

    private static bool Binds(ParameterInfo parameter, JsonPropertyInfo member) =>
        Constructors.Binds(parameter, JsonFaults.NameOf(member).TrimStart('_'))
        || Constructors.Binds(parameter, member.Name);

    /// <summary>Returns the default of the constructor parameter for a member, or null if there is none.</summary>
    private static object? ArgumentOf(JsonPropertyInfo member, IEnumerable<ConstructorInfo> constructors) =>
        constructors
            .SelectMany(one => one.GetParameters())
            .Where(one => Binds(one, member))
            .Select(Constructors.DefaultOf)
            .FirstOrDefault(member.PropertyType.IsInstanceOfType);

    private static PropertyDefault Certain(JsonPropertyInfo member, object? value)
    {
        bool isForbiddenNull =
            value is null
            && !member.PropertyType.IsValueType
            && !member.IsGetNullable
            && !StateMembers.HasDeclaredDefault(member);
        JsonElement json = JsonSerializer.SerializeToElement(
            value ?? TypeFacts.ZeroOf(member.PropertyType),
            StateMembers.ContractOf(member)
        );
        return new(json, isForbiddenNull);
    }

    private static PropertyDefault Constructed(JsonPropertyInfo member, JsonTypeInfo owner, object? value)
    {
        PropertyDefault first = Certain(member, value);
        _ = BlankObjects.TryRead(owner, BlankObjects.TryCreate(owner), member, out object? again);
        if (!JsonElement.DeepEquals(first.Json!.Value, Certain(member, again).Json!.Value))
        {
            return None;
        }

        bool isEmpty =
            value is null or "" or ICollection { Count: 0 }
            || RuntimeHelpers.Equals(value, TypeFacts.ZeroOf(member.PropertyType));
        return isEmpty ? first : first with { Source = DefaultSource.Constructor };
    }

    /// <summary>
    /// No attribute can hold an object or a collection. If a read runs the constructor, that decides their value, and a query reads
    /// each record that lacks them. Otherwise they are null or empty.
    /// </summary>
    private static PropertyDefault Unseen(JsonPropertyInfo member, object? value, bool runsConstructor)
    {
        JsonTypeInfoKind kind = StateMembers.ContractOf(member).Kind;
        bool isCollection = kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary;
        if (!isCollection && (member.PropertyType.IsValueType || member.PropertyType == typeof(string)))
        {
            return Certain(member, value) with { Source = DefaultSource.Assumed, MustBeFilled = runsConstructor };
        }

        if (runsConstructor)
        {
            return NotKnown;
        }

        return isCollection && value is null && !member.IsGetNullable
            ? new(JsonElement.Parse(kind == JsonTypeInfoKind.Enumerable ? "[]" : "{}"), IsRequired: false)
            {
                MustBeFilled = true,
            }
            : Certain(member, value);
    }
}
