using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Values;

/// <summary>Looks at the object with which a read starts, before it has any stored value.</summary>
/// <remarks>
/// That runs only the parameterless constructor, which each read runs too. Loom passes no made-up value to the application's
/// code and calls none of its getters, because such code may send a mail or draw a number.
/// </remarks>
internal static class BlankObjects
{
    /// <summary>Returns such an object, or null if a read needs stored values to make one, or if its constructor throws.</summary>
    public static object? TryCreate(JsonTypeInfo owner)
    {
        try
        {
            return owner.CreateObject is { } create ? create()
                : owner.ConstructorAttributeProvider is ConstructorInfo constructor && constructor.GetParameters() is []
                    ? constructor.Invoke([])
                : null;
        }
        catch (Exception refusal) when (refusal is not OutOfMemoryException)
        {
            // Each read runs this constructor too, and reports its exception.
            return null;
        }
    }

    /// <summary>Reads a member of a blank object. It returns false if that would need a getter of the application.</summary>
    public static bool TryRead(JsonTypeInfo owner, object? blank, JsonPropertyInfo member, out object? value)
    {
        value = null;
        if (blank is null)
        {
            return false;
        }

        bool readsField =
            member.AttributeProvider is not PropertyInfo { GetMethod: { } getter }
            || getter.IsDefined(typeof(CompilerGeneratedAttribute))
            || (owner.Options.TypeInfoResolver is StateResolver && StateMembers.Has(member, owner))
            || TypeFacts.IsOfRuntime(owner.Type);
        if (readsField)
        {
            value = member.Get!(blank);
            return true;
        }

        StateField? behind = Array.Find(StateField.Of(owner.Type), field =>
            field.Name == JsonFaults.NameOf(member) && field.Field.FieldType == member.PropertyType
        );
        value = behind?.Field.GetValue(blank);
        return behind is not null;
    }

    /// <summary>
    /// Makes a read fail if the stored value lacks a member to which each new object gives its own id or the present time. Such a
    /// record would otherwise have another value in each read.
    /// </summary>
    public static void RequireDrawnMembers(JsonTypeInfo owner)
    {
        JsonPropertyInfo[] candidates =
        [
            .. owner.Properties.Where(member =>
                member is { IsRequired: false, Get: not null, Set: not null }
                && StateMembers.IsAlwaysWritten(member)
                && !StateMembers.HasDeclaredDefault(member)
            ),
        ];
        object? first = candidates.Length > 0 ? TryCreate(owner) : null;
        object? second = first is null ? null : TryCreate(owner);
        foreach (JsonPropertyInfo member in candidates)
        {
            if (
                TryRead(owner, first, member, out object? one)
                && TryRead(owner, second, member, out object? other)
                && IsDrawn(one, other, depth: 0)
            )
            {
                member.IsRequired = true;
                StateMembers.NoteDrawn(member);
            }
        }
    }

    /// <summary>Compares the values of two blank objects, also inside an id or another object of the application.</summary>
    private static bool IsDrawn(object? one, object? other, int depth)
    {
        const int MaxDepth = 4;
        if (one is null || other is null || one.GetType() != other.GetType())
        {
            return false;
        }

        Type type = one.GetType();
        return TypeFacts.IsScalar(type)
            ? !one.Equals(other) || IsMoment(one)
            : depth < MaxDepth
                && !TypeFacts.IsOfRuntime(type)
                && one is not IEnumerable
                && Array.Exists(StateField.Of(type), field =>
                    field.IsStored && IsDrawn(field.Field.GetValue(one), field.Field.GetValue(other), depth + 1)
                );
    }

    /// <summary>Returns whether a value is a time that .NET has no constant for. Two objects cannot tell it from <c>DateTime.Today</c>.</summary>
    private static bool IsMoment(object? value) =>
        value switch
        {
            DateTime time => time != DateTime.MinValue && time != DateTime.MaxValue && time != DateTime.UnixEpoch,
            DateTimeOffset time => IsMoment(time.UtcDateTime),
            DateOnly day => day != DateOnly.MinValue && day != DateOnly.MaxValue,
            _ => false,
        };
}
