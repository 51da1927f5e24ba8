using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Shapes;

/// <summary>Finds an initializer that no read runs, in a class that the analyzer cannot see.</summary>
/// <remarks>
/// A project of domain classes often has no reference to Loom. A new <c>IsActive { get; set; } = true</c> in a class without a
/// parameterless constructor would then silently be false in each older record. So Loom makes two objects with different sample
/// arguments, once for each new property. It only refuses with what it finds, and never takes that as the default.
/// <para>That also finds an optional parameter that no read uses, and which the analyzer does not report: one with another name
/// than its property, or one of a struct that a context creates without its constructor.</para>
/// </remarks>
[UnconditionalSuppressMessage(
    "Trimming",
    "IL2026",
    Justification = "A constructor that was trimmed gives no object a value."
)]
internal static class UnseenInitializers
{
    /// <summary>Returns the constant that a constructor gives a member in place of its default, or null if there is none.</summary>
    public static JsonElement? Find(Type owner, MemberShape member)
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
            .Usual.Where(constructor => !IsAnalyzed(owner) || Array.Exists(constructor.GetParameters(), HasDefault))
            .Select(constructor => ConstantOf(constructor, property))
            .FirstOrDefault(value => value is { } constant && !DefaultValues.IsSame(member.Default, constant));
    }

    /// <summary>Returns whether a class is in a project with a reference to Loom. A native program cannot tell.</summary>
    [RequiresUnreferencedCode(StateContract.Reflects)]
    private static bool IsAnalyzed(Type owner) =>
        RuntimeFeature.IsDynamicCodeSupported
        && owner.Assembly.GetReferencedAssemblies().Any(one => one.Name == typeof(ILoomStore).Assembly.GetName().Name);

    private static bool HasDefault(ParameterInfo parameter) =>
        parameter is { HasDefaultValue: true, DefaultValue: not null };

    [RequiresUnreferencedCode(StateContract.Reflects)]
    private static JsonElement? ConstantOf(ConstructorInfo constructor, JsonPropertyInfo property)
    {
        try
        {
            JsonElement first = ValueIn(Construct(constructor, 1), property);
            JsonElement second = ValueIn(Construct(constructor, 2), property);
            bool isArgument = Array.Exists(constructor.GetParameters(), one =>
                !HasDefault(one) && Constructors.Binds(one, JsonFaults.NameOf(property))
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

    [RequiresUnreferencedCode(StateContract.Reflects)]
    private static object Construct(ConstructorInfo constructor, int number) =>
        constructor.Invoke([
            .. constructor
                .GetParameters()
                .Select(parameter =>
                    HasDefault(parameter)
                        ? Constructors.DefaultOf(parameter)
                        : SampleOf(parameter.ParameterType, number)
                ),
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
