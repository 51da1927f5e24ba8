using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Values;

namespace Loom.Core.Shapes;

/// <summary>Writes the line of C# that an error asks the user to add. <c>ClassChangeTests</c> compiles what each one says.</summary>
internal static class SourceLines
{
    private static readonly Dictionary<string, string> Keywords = new()
    {
        [nameof(SByte)] = "sbyte",
        [nameof(Byte)] = "byte",
        [nameof(Int16)] = "short",
        [nameof(UInt16)] = "ushort",
        [nameof(Int32)] = "int",
        [nameof(UInt32)] = "uint",
        [nameof(Int64)] = "long",
        [nameof(UInt64)] = "ulong",
        [nameof(Single)] = "float",
        [nameof(Double)] = "double",
        [nameof(Decimal)] = "decimal",
        [nameof(Boolean)] = "bool",
        [nameof(Char)] = "char",
        [nameof(String)] = "string",
    };

    /// <summary>Returns an attribute for a member. The target "property:" is right on a property, and needed on a record's parameter.</summary>
    public static string Attribute(MemberShape member, string text) =>
        member.Source is FieldInfo ? $"[{text}]" : $"[property: {text}]";

    /// <summary>Returns the name in C# of a single value's form, such as <c>int?</c> for <c>Int32?</c>.</summary>
    public static string TypeOf(string form) =>
        Keywords.GetValueOrDefault(form.TrimEnd('?'), form.TrimEnd('?')) + (form.EndsWith('?') ? "?" : "");

    public static string TypeOf(Type type) => TypeOf(TypeFacts.NameOf(type));

    /// <summary>Returns the sentence that gives a member a default, without its full stop.</summary>
    /// <param name="member">The member of this process.</param>
    /// <param name="name">Its class and name.</param>
    /// <param name="value">The default that it must get, or null if any will do.</param>
    public static string GiveDefault(MemberShape member, string name, JsonElement? value)
    {
        JsonPropertyInfo property = member.Property!;
        Type type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
        bool isOfContext = property.Options.TypeInfoResolver is not StateResolver;
        if (value is null && !TypeFacts.IsScalar(type))
        {
            return property.IsGetNullable || type.IsValueType
                ? $"Remove the initializer of {name}, and set its value where you create the object"
                : $"Put a ? behind the type of {name} and give it no initializer, so that it is null in those records. Or let a parameterless constructor, which may be private, give it a constant value";
        }

        bool isDeclaredRequired = property.IsRequired && !StateMembers.IsDrawn(property);
        if (isOfContext && (isDeclaredRequired || property.AssociatedParameter is not null))
        {
            // The code of a context passes its own default for each parameter, and for each required property.
            // One that was compiled for .NET 10 or earlier also does that for each init property.
            string literal =
                value is { } json ? ConstantOf(property, json)
                : type == typeof(string) ? "\"\""
                : "default";
            string write = $"Write `= {literal}` behind the constructor parameter of {name}";
            return property.AssociatedParameter is { IsMemberInitializer: false } ? write
                : property.DeclaringType.IsValueType && !property.IsRequired
                    ? $"{write}. {ContextState.MarkConstructor(property.DeclaringType)}"
                : $"Declare {name} with `{{ get; set; }} = {literal};` and without required";
        }

        return ArgumentsOf(property, type, value ?? EmptyOf(type)) is { } arguments
            ? $"Put {Attribute(member, $"DefaultValue({arguments})")} from System.ComponentModel on {name}"
            : $"Let a parameterless constructor, which may be private, give {name} that value";
    }

    /// <summary>Returns whether a value is <c>default</c> of a struct, which an attribute can name only as null.</summary>
    private static bool IsZero(JsonPropertyInfo property, JsonElement value) =>
        JsonElement.DeepEquals(
            value,
            JsonSerializer.SerializeToElement(
                TypeFacts.ZeroOf(property.PropertyType),
                StateMembers.ContractOf(property)
            )
        );

    private static JsonElement EmptyOf(Type type) =>
        type == typeof(string) ? JsonElement.Parse("\"\"")
        : type.IsEnum ? JsonElement.Parse("0")
        : JsonSerializer.SerializeToElement(TypeFacts.ZeroOf(type), ScalarJson.Default.GetTypeInfo(type)!);

    private static string ConstantOf(JsonPropertyInfo property, JsonElement value)
    {
        Type type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
        return value.ValueKind switch
        {
            JsonValueKind.String when type.IsEnum => NamesOf(type, value, StateMembers.ContractOf(property)),
            JsonValueKind.Number when type.IsEnum => $"({type.Name})({value.GetRawText()})",
            JsonValueKind.Number when type == typeof(decimal) => value.GetRawText() + "m",
            JsonValueKind.Number when type == typeof(float) => value.GetRawText() + "f",
            _ => value.GetRawText(),
        };
    }

    /// <summary>Returns a stored value of an enum in C#, such as <c>Rights.Read | Rights.Write</c>. Its stored names may be others.</summary>
    private static string NamesOf(Type type, JsonElement value, JsonTypeInfo contract)
    {
        string? names;
        try
        {
            names = value.Deserialize(contract)?.ToString();
        }
        catch (JsonException)
        {
            // The enum has lost that value, which is a refusal of its own.
            names = value.GetString();
        }

        return string.Join(" | ", $"{names}".Split(", ").Select(name => $"{type.Name}.{name}"));
    }

    /// <summary>Returns the arguments of a <c>[DefaultValue]</c>, or null if an attribute cannot hold the value.</summary>
    private static string? ArgumentsOf(JsonPropertyInfo property, Type type, JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Null => "null",
            _ when type.IsValueType && !TypeFacts.IsScalar(type) && IsZero(property, value) => "null",
            _ when !TypeFacts.IsScalar(type) => null,
            _ when type.IsEnum || type.IsPrimitive || type == typeof(string) => ConstantOf(property, value),
            _ => $"typeof({TypeOf(type)}), \"{value}\"",
        };
}
