using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Shapes;

/// <summary>The value that a constructor gives a new property, which older records would not get.</summary>
/// <param name="Constant">That value, or null if it is computed or drawn anew for each object.</param>
internal sealed record UnseenValue(JsonElement? Constant);

/// <summary>Finds what an initializer or a constructor gives a new property, in a class whose reads run neither.</summary>
/// <remarks>
/// The analyzer cannot see a project of domain classes that has no reference to Loom. Nor does it know which property is new, so
/// it leaves <c>= Guid.NewGuid()</c> and <c>= Price * Count</c> alone. Each older record would then silently have false, an empty
/// GUID or 0. So Loom makes two objects with different sample arguments, once for each new property. It only refuses with what it
/// finds, and never takes that as the default.
/// </remarks>
[UnconditionalSuppressMessage(
    "Trimming",
    "IL2026",
    Justification = "A constructor that was trimmed gives no object a value."
)]
internal static class UnseenInitializers
{
    /// <summary>Returns the value that a constructor gives a member, or null if that is its default or just an argument.</summary>
    public static UnseenValue? Find(Type owner, MemberShape member)
    {
        if (
            member.Property is not { } property
            || (property.Options.TypeInfoResolver is not StateResolver && !owner.IsValueType)
            || StateMembers.HasDeclaredDefault(property)
            || TypeFacts.IsOfRuntime(owner)
            || new Constructors(owner) is not { HasParameterless: false, Marked: null } constructors
        )
        {
            return null;
        }

        return constructors
            .Usual.Select(constructor => TryFind(constructor, member))
            .FirstOrDefault(value => value is not null);
    }

    private static UnseenValue? TryFind(ConstructorInfo constructor, MemberShape member)
    {
        JsonPropertyInfo property = member.Property!;
        ParameterInfo[] parameters = constructor.GetParameters();
        if (Array.Exists(parameters, one => !HasDefault(one) && Constructors.Binds(one, JsonFaults.NameOf(property))))
        {
            return null;
        }

        try
        {
            object?[] values = [ValueIn(constructor, property, round: 1), ValueIn(constructor, property, round: 2)];
            JsonElement[] json = Array.ConvertAll(values, value =>
                JsonSerializer.SerializeToElement(value, StateMembers.ContractOf(property))
            );
            if (JsonElement.DeepEquals(json[0], json[1]))
            {
                return values[0] is null || DefaultValues.IsSame(member.Default, json[0]) ? null : new(json[0]);
            }

            bool isArgument = Array.Exists(parameters, one =>
                AreEqual(SampleOf(one, 1), values[0]) && AreEqual(SampleOf(one, 2), values[1])
            );
            return isArgument || !TypeFacts.IsScalar(property.PropertyType) ? null : new(Constant: null);
        }
        catch (Exception refusal) when (refusal is not OutOfMemoryException)
        {
            // The constructor accepts only real data, so nothing is known.
            return null;
        }
    }

    private static bool HasDefault(ParameterInfo parameter) =>
        parameter is { HasDefaultValue: true, DefaultValue: not null };

    /// <summary>Compares an argument with a value by their texts, because an <c>int</c> may have become a <c>decimal</c>.</summary>
    private static bool AreEqual(object? argument, object? value) =>
        Convert.ToString(argument, CultureInfo.InvariantCulture)
        == Convert.ToString(value, CultureInfo.InvariantCulture);

    private static object? ValueIn(ConstructorInfo constructor, JsonPropertyInfo property, int round) =>
        property.Get!(
            constructor.Invoke([.. constructor.GetParameters().Select(parameter => SampleOf(parameter, round))])
        );

    /// <summary>Returns an argument that differs from those of the other parameters and of the other round, as far as its type allows.</summary>
    private static object? SampleOf(ParameterInfo parameter, int round)
    {
        Type type = parameter.ParameterType;
        int number = (2 * (parameter.Position % 40)) + round + 1;
        return type switch
        {
            _ when HasDefault(parameter) => Constructors.DefaultOf(parameter),
            _ when type == typeof(string) => $"sample{number}@example.com",
            _ when type == typeof(bool) => round == 1,
            _ when type == typeof(Guid) => new Guid(number, 0, 0, new byte[8]),
            _ when type.IsEnum => Enum.ToObject(type, round - 1),
            _ when TypeFacts.IsNumber(type) => Convert.ChangeType(number, type, CultureInfo.InvariantCulture),
            _ => null,
        };
    }
}
