using System.CodeDom.Compiler;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Loom.Core.Records;

/// <summary>
/// Recognizes the usual types of ids by reflection, and refuses early those that are known not to work. A native
/// program may show only some members of a type, so safety does not depend on this class: <see cref="KeyPartFormat"/>
/// checks each id.
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = MayBeTrimmed)]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = MayBeTrimmed)]
internal static class IdShapes
{
    private const string MayBeTrimmed = "A type whose members were trimmed is refused, with the advice to register it.";

    /// <summary>
    /// Returns the functions that convert an id to the value under which it is stored and back, for a <c>Ulid</c> or
    /// for a type that wraps one value.
    /// </summary>
    /// <exception cref="NotSupportedException">The message says why the type is no id.</exception>
    public static IdConversion Recognize(Type type)
    {
        // Nullable<T> and TimeSpan have the shape of an id, too.
        if (type.Assembly == typeof(object).Assembly)
        {
            throw new NotSupportedException($"Loom has no format for {type.Name} here.");
        }

        return OfUlid(type) ?? OfWrapper(type);
    }

    /// <summary>
    /// Returns the conversion of a type named <c>Ulid</c> to its text, or null for any other type. Several packages
    /// have such a type, and the ULID specification makes its text sort like the ids.
    /// </summary>
    private static IdConversion? OfUlid(Type type)
    {
        if (type.Name != "Ulid" || type.GetMethod("Parse", [typeof(string)]) is not { IsStatic: true } parse)
        {
            return null;
        }

        MethodInvoker invoker = MethodInvoker.Create(parse);
        return new(typeof(string), id => id.ToString(), text => invoker.Invoke(null, text)!);
    }

    private static IdConversion OfWrapper(Type type)
    {
        (ConstructorInfo Constructor, PropertyInfo Property)[] pairs =
        [
            .. from constructor in type.GetConstructors()
            from property in type.GetProperties(BindingFlags.Public | BindingFlags.Instance)
            where Sets(constructor, property)
            select (constructor, property),
        ];
        if (type.IsAbstract || pairs is not [var only] || CountFields(type) > 1)
        {
            throw Refusal(
                type,
                "does not hold exactly one value with a public constructor and a public property, or the trimmer has removed them"
            );
        }

        if (HasReferenceEquality(type))
        {
            throw new NotSupportedException(
                $"Two {type.Name} objects with the same value are not equal. Make the type a record, or override Equals."
            );
        }

        MethodInvoker get = MethodInvoker.Create(only.Property.GetMethod!);
        ConstructorInvoker create = ConstructorInvoker.Create(only.Constructor);
        IdConversion conversion = new(only.Property.PropertyType, id => get.Invoke(id), value => create.Invoke(value))
        {
            Property = only.Property,
        };
        return conversion.ValueType == typeof(string) && HasHandWrittenEquals(type)
            ? throw Refusal(
                type,
                "has its own Equals, which may ignore case. Equal ids would then get different records, unless toValue returns lower case. In a query, compare the property that holds its value"
            )
            : conversion;
    }

    private static bool Sets(ConstructorInfo constructor, PropertyInfo property) =>
        constructor.GetParameters() is [var parameter]
        && property.GetMethod is not null
        && parameter.ParameterType == property.PropertyType
        && string.Equals(parameter.Name, property.Name, StringComparison.OrdinalIgnoreCase);

    private static int CountFields(Type? type)
    {
        const BindingFlags declared =
            BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.DeclaredOnly;
        return type is null ? 0 : type.GetFields(declared).Length + CountFields(type.BaseType);
    }

    /// <summary>
    /// Returns whether a type is known not to override <c>Equals</c>. In a native program the result is false, because
    /// reflection there does not show whether a method is overridden.
    /// </summary>
    private static bool HasReferenceEquality(Type type) =>
        RuntimeFeature.IsDynamicCodeSupported
        && type.GetMethod(nameof(Equals), [typeof(object)])?.DeclaringType == typeof(object);

    /// <summary>Returns whether a type is known to have an <c>Equals</c> that neither the compiler nor a source generator has written.</summary>
    private static bool HasHandWrittenEquals(Type type) =>
        RuntimeFeature.IsDynamicCodeSupported
        && !type.IsDefined(typeof(GeneratedCodeAttribute))
        && type.GetMethod(nameof(Equals), [type]) is { } equals
        && equals.DeclaringType!.Assembly != typeof(object).Assembly
        && !equals.IsDefined(typeof(CompilerGeneratedAttribute))
        && !equals.IsDefined(typeof(GeneratedCodeAttribute));

    private static NotSupportedException Refusal(Type type, string reason) =>
        new(
            type.Name.Contains("AnonymousType", StringComparison.Ordinal)
                ? "It is an anonymous type. Pass one selector for each part: x => x.A, x => x.B in place of x => new { x.A, x.B }."
                : $"{type.Name} {reason}. If it is an id, call LoomKeyTypes.Register<{type.Name}, TValue>(toValue, fromValue) before you create the map."
        );
}
