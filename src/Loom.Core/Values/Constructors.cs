using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json.Serialization;

namespace Loom.Core.Values;

/// <summary>
/// Inspects the constructors of a type, to tell which of them a read runs, and which parameters they have.
/// </summary>
[RequiresUnreferencedCode(StateContract.Reflects)]
internal sealed class Constructors
{
    /// <summary>
    /// The constructors with parameters that the application normally calls: the one with <c>[JsonConstructor]</c>, or
    /// else the public ones, or else all.
    /// </summary>
    private readonly ConstructorInfo[] usual;

    public Constructors(Type type)
    {
        // The copy constructor of a record says nothing about defaults.
        ConstructorInfo[] all =
        [
            .. type.GetConstructors(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
                .Where(one => one.GetParameters() is not [{ } only] || only.ParameterType != type),
        ];
        ConstructorInfo[] withParameters = Array.FindAll(all, one => one.GetParameters().Length > 0);
        Marked = Array.Find(withParameters, one => one.IsDefined(typeof(JsonConstructorAttribute)));
        HasParameterless = Marked is null && withParameters.Length < all.Length;
        usual =
            Marked is not null ? [Marked]
            : Array.Exists(withParameters, one => one.IsPublic) ? Array.FindAll(withParameters, one => one.IsPublic)
            : withParameters;
    }

    /// <summary>
    /// The constructor with parameters that has <c>[JsonConstructor]</c>, and so runs whenever the type is
    /// deserialized. It is null if there is none.
    /// </summary>
    public ConstructorInfo? Marked { get; }

    /// <summary>Whether deserializing the type starts with a parameterless constructor, which may be private.</summary>
    public bool HasParameterless { get; }

    /// <inheritdoc cref="usual"/>
    public IReadOnlyList<ConstructorInfo> Usual => usual;

    public static bool Binds(ParameterInfo parameter, string? member) =>
        member?.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase) == true;

    /// <summary>Returns the default of a parameter as a value of its type, or null if it has none.</summary>
    public static object? DefaultOf(ParameterInfo parameter)
    {
        Type type = Nullable.GetUnderlyingType(parameter.ParameterType) ?? parameter.ParameterType;
        return parameter is not { HasDefaultValue: true, DefaultValue: { } value } ? null
            : type.IsEnum ? Enum.ToObject(type, value)
            : value;
    }

    /// <summary>
    /// Returns whether every constructor that the application normally calls has a required parameter for this field.
    /// An option of F# can always be left out.
    /// </summary>
    public bool Require(StateField field) =>
        !HasParameterless
        && usual.Length > 0
        && TypeFacts.OptionalOf(field.Field.FieldType) == Nullable.GetUnderlyingType(field.Field.FieldType)
        && Array.TrueForAll(usual, one =>
            Array.Exists(one.GetParameters(), parameter => !parameter.IsOptional && Binds(parameter, field.BareName))
        );

    /// <summary>
    /// Returns the constructor parameter with this name, if possible one that has a default, or null if there
    /// is none.
    /// </summary>
    public ParameterInfo? ParameterOf(string? name) =>
        usual
            .SelectMany(one => one.GetParameters())
            .Where(parameter => Binds(parameter, name))
            .MaxBy(parameter => parameter.HasDefaultValue);
}
