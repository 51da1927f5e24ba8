using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Shapes;

/// <summary>Finds an initializer that no read runs, in a class that the analyzer cannot see.</summary>
/// <remarks>
/// A project of domain classes often has no reference to Loom. A new <c>IsActive { get; set; } = true</c> in a class without a
/// parameterless constructor would then silently be false in each older record. So Loom makes two objects with different sample
/// arguments, once for each new property. It only refuses with what it finds, and never takes that as the default.
/// </remarks>
[UnconditionalSuppressMessage(
    "Trimming",
    "IL2026",
    Justification = "Only the resolver that uses reflection skips constructors."
)]
internal static class UnseenInitializers
{
    /// <summary>Returns the constant that a constructor gives a member in place of its default, or null if there is none.</summary>
    public static JsonElement? Find(Type owner, MemberShape member)
    {
        if (
            member.Property is not { Options.TypeInfoResolver: StateResolver } property
            || StateMembers.HasDeclaredDefault(property)
            || TypeFacts.IsOfRuntime(owner)
            || new Constructors(owner) is not { HasParameterless: false, Marked: null } constructors
            || owner
                .Assembly.GetReferencedAssemblies()
                .Any(one => one.Name == typeof(ILoomStore).Assembly.GetName().Name)
        )
        {
            return null;
        }

        return constructors
            .Usual.Select(constructor => ConstantOf(constructor, property))
            .FirstOrDefault(value => value is { } constant && !DefaultValues.IsSame(member.Default, constant));
    }

    private static JsonElement? ConstantOf(ConstructorInfo constructor, JsonPropertyInfo property)
    {
        try
        {
            JsonElement first = ValueIn(Construct(constructor, 1), property);
            JsonElement second = ValueIn(Construct(constructor, 2), property);
            bool isArgument = Array.Exists(constructor.GetParameters(), one =>
                Constructors.Binds(one, JsonFaults.NameOf(property))
            );
            return !isArgument && JsonElement.DeepEquals(first, second) && first.ValueKind != JsonValueKind.Null
                ? first
                : null;
        }
        catch (Exception refusal) when (refusal is not OutOfMemoryException)
        {
            // The constructor accepts only real data, so nothing is known.
            return null;
        }
    }

    private static JsonElement ValueIn(object sample, JsonPropertyInfo property) =>
        JsonSerializer.SerializeToElement(property.Get!(sample), StateMembers.ContractOf(property));

    private static object Construct(ConstructorInfo constructor, int number) =>
        constructor.Invoke([
            .. constructor.GetParameters().Select(parameter => SampleOf(parameter.ParameterType, number)),
        ]);

    private static object? SampleOf(Type type, int number) =>
        type switch
        {
            _ when type == typeof(string) => $"sample{number}@example.com",
            _ when type == typeof(bool) => number == 1,
            _ when type == typeof(Guid) => Guid.NewGuid(),
            _ when type.IsEnum => Enum.ToObject(type, number - 1),
            _ when TypeFacts.IsNumber(type) => Convert.ChangeType(number, type, CultureInfo.InvariantCulture),
            _ => null,
        };
}
