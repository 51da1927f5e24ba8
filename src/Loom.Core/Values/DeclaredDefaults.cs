using System.ComponentModel;
using System.Globalization;
using System.Reflection;

namespace Loom.Core.Values;

/// <summary>Reads the value of a <see cref="DefaultValueAttribute"/> as the type of its member.</summary>
/// <remarks>
/// It parses the text of <c>[DefaultValue(typeof(decimal), "2.5")]</c> by itself. The attribute would throw in a trimmed
/// program (findings/default-value-trimmed.sh), and would turn a UTC time into the local time of each machine.
/// </remarks>
internal static class DeclaredDefaults
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    /// <summary>Returns whether one of the places has the attribute. The first that has it gives the value.</summary>
    /// <param name="type">The type of the member.</param>
    /// <param name="name">The class and the name of the member, for the error.</param>
    /// <param name="places">The member's field, property and constructor parameter, as far as it has them.</param>
    /// <param name="value">The declared value.</param>
    /// <exception cref="NotSupportedException">The declared value is not of this type.</exception>
    public static bool TryFind(Type type, string name, ICustomAttributeProvider?[] places, out object? value)
    {
        value = null;
        if (Array.Find(places, IsDeclared) is not { } place)
        {
            return false;
        }

        try
        {
            value = ConvertTo(Nullable.GetUnderlyingType(type) ?? type, place);
            return true;
        }
        catch (Exception misfit)
            when (misfit is FormatException or InvalidCastException or OverflowException or ArgumentException)
        {
            throw ValueErrors.Refuse(
                $"The [DefaultValue] of {name} is no {TypeFacts.NameOf(type)}",
                "Give it a value of that type. Or remove it, and set the default in a parameterless constructor, which may be private.",
                misfit
            );
        }
    }

    public static bool IsDeclared(ICustomAttributeProvider? place) =>
        place?.IsDefined(typeof(DefaultValueAttribute), inherit: false) == true;

    private static object? ConvertTo(Type type, ICustomAttributeProvider place)
    {
        if (TextOf(place) is { } text && Parse(type, text) is { } parsed)
        {
            return parsed;
        }

        object? value = (
            (DefaultValueAttribute)place.GetCustomAttributes(typeof(DefaultValueAttribute), false)[0]
        ).Value;
        return value switch
        {
            _ when value is null || type.IsInstanceOfType(value) => value,
            _ when type.IsEnum => Enum.ToObject(type, value),
            _ => Convert.ChangeType(value, type, Invariant),
        };
    }

    /// <summary>Returns the text that the source passes to the attribute, or null if it passes another value.</summary>
    private static string? TextOf(ICustomAttributeProvider place)
    {
        IEnumerable<CustomAttributeData> all = place is ParameterInfo parameter
            ? parameter.CustomAttributes
            : ((MemberInfo)place).CustomAttributes;
        CustomAttributeData? declared = all.FirstOrDefault(one => one.AttributeType == typeof(DefaultValueAttribute));
        return declared?.ConstructorArguments[^1].Value as string;
    }

    /// <summary>Parses a text as one of the types of .NET. It returns null for any other type.</summary>
    private static object? Parse(Type type, string text) =>
        type switch
        {
            { IsEnum: true } => Enum.Parse(type, text),
            _ when type == typeof(DateTime) => DateTime.Parse(text, Invariant, DateTimeStyles.AdjustToUniversal),
            _ when type == typeof(DateTimeOffset) => DateTimeOffset.Parse(
                text,
                Invariant,
                DateTimeStyles.AssumeUniversal
            ),
            _ when type == typeof(DateOnly) => DateOnly.Parse(text, Invariant),
            _ when type == typeof(TimeOnly) => TimeOnly.Parse(text, Invariant),
            _ when type == typeof(TimeSpan) => TimeSpan.Parse(text, Invariant),
            _ when type == typeof(Guid) => Guid.Parse(text),
            _ when type == typeof(Uri) => new Uri(text, UriKind.RelativeOrAbsolute),
            _ when TypeFacts.IsScalar(type) => Convert.ChangeType(text, type, Invariant),
            _ => null,
        };
}
