using System.Collections;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Shapes;

/// <summary>Describes the type in a <see cref="LoomFormerTypeAttribute"/>, which the class itself no longer uses.</summary>
internal static class FormerTypes
{
    /// <summary>Returns the former type of a member, or null if it declares none.</summary>
    public static Type? Of(JsonPropertyInfo member) =>
        (member.AttributeProvider as MemberInfo)?.GetCustomAttribute<LoomFormerTypeAttribute>()?.Type;

    /// <summary>Returns whether an integer has become an enum. It is then still stored as a number, which old servers can read.</summary>
    public static bool KeepsNumber(Type? former, Type present) =>
        present.IsEnum
        && former is not null
        && (Nullable.GetUnderlyingType(former) ?? former) is { IsEnum: false } number
        && ShapeForms.IsInteger(number.Name);

    /// <summary>Returns the type of a collection's elements or a dictionary's values, or null for any other type.</summary>
    public static Type? ElementOf(Type type) =>
        type != typeof(string) && type != typeof(byte[]) && type.IsAssignableTo(typeof(IEnumerable))
            ? Collections.TypesOf(type, IsDictionary(type)).Element
            : null;

    /// <summary>Returns the <see cref="ShapeForms"/> of a collection.</summary>
    public static string FormOfCollection(Type type) => IsDictionary(type) ? ShapeForms.Dictionary : FormOfList(type);

    /// <summary>Returns the <see cref="ShapeForms"/> of a collection that is stored as an array.</summary>
    public static string FormOfList(Type type) =>
        Collections.IsUnorderedType(type) ? ShapeForms.Set
        : TypeFacts.IsOfRuntime(type) && !type.IsArray && Collections.IsStack(type) ? ShapeForms.Stack
        : ShapeForms.List;

    /// <summary>Returns how a type that is no collection is serialized. A context need not know the types of .NET for that.</summary>
    /// <exception cref="NotSupportedException">The options have a context that lacks the type.</exception>
    public static JsonTypeInfo ContractOf(Type type, JsonSerializerOptions options)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        return options.TryGetTypeInfo(type, out JsonTypeInfo? contract)
            ? contract
            : ScalarJson.Default.GetTypeInfo(type)
                ?? throw ValueErrors.Refuse(
                    $"The JSON options do not know {TypeFacts.NameOf(type)}, which a [LoomFormerType] names",
                    $"Add [JsonSerializable(typeof({TypeFacts.NameOf(type)}))] to your JsonSerializerContext."
                );
    }

    private static bool IsDictionary(Type type) =>
        TypeFacts.Is(Collections.TypesOf(type, isDictionary: false).Element, typeof(KeyValuePair<,>));
}

[JsonSerializable(typeof(sbyte)), JsonSerializable(typeof(byte)), JsonSerializable(typeof(short))]
[JsonSerializable(typeof(ushort)), JsonSerializable(typeof(int)), JsonSerializable(typeof(uint))]
[JsonSerializable(typeof(long)), JsonSerializable(typeof(ulong)), JsonSerializable(typeof(float))]
[JsonSerializable(typeof(double)), JsonSerializable(typeof(decimal)), JsonSerializable(typeof(bool))]
[JsonSerializable(typeof(char)), JsonSerializable(typeof(string)), JsonSerializable(typeof(Guid))]
[JsonSerializable(typeof(DateTime)), JsonSerializable(typeof(DateTimeOffset)), JsonSerializable(typeof(DateOnly))]
[JsonSerializable(typeof(TimeOnly)), JsonSerializable(typeof(TimeSpan)), JsonSerializable(typeof(Uri))]
internal sealed partial class ScalarJson : JsonSerializerContext;
