using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.Serialization;
using System.Text.Json;
using MessagePack;

namespace Loom.Core.Records;

/// <summary>
/// Creates MessagePack's formatters for types that need no attributes, and wraps those that would lose data silently.
/// </summary>
/// <param name="allowedOf">
/// Returns the stored members that a type may lack. If it is null, a read skips all unknown members.
/// </param>
[RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
internal sealed partial class MessagePackFormats(Func<Type, string[]>? allowedOf) : MessagePackFormatterFactory
{
    // The standard format turns each DateTime into UTC, and the native one keeps its kind.
    private static readonly MessagePackFormatterFactory Values = Combine(
        NativeDateTimeFormatterFactory.Instance,
        ObjectFallbackFormatterFactory.Instance,
        BuiltInFormatterFactory.Instance,
        GenericFormatterFactory.Instance
    );

    // Reflection also serves the types for which MessagePack has generated a formatter. A generated one would give a
    // missing init property the default of its type, and not the value of its initializer.
    private static readonly ReflectionFormatterFactory Objects = new(annotatedOnly: false);

    public static MessagePackSerializerOptions Options { get; } = NewOptions(null);

    /// <summary>
    /// Options with which a read throws at a member that its type does not know. The exception's message is the
    /// member's key.
    /// </summary>
    public static MessagePackSerializerOptions Strict { get; } = NewOptions(LoomRemovedAttribute.ErasedBy);

    /// <summary>Options like <see cref="Strict"/> that let a member pass which its type declares as removed.</summary>
    public static MessagePackSerializerOptions StrictUnlessRemoved { get; } = NewOptions(LoomRemovedAttribute.NamesOf);

    public override object? CreateFormatter<TWriteBuffer, TReadBuffer>(Type type)
    {
        if (type.IsDefined(typeof(MessagePackFormatterAttribute), inherit: false))
        {
            return Wrap(typeof(Fresh<,,>), Default.CreateFormatter<TWriteBuffer, TReadBuffer>(type));
        }

        if (Values.CreateFormatter<TWriteBuffer, TReadBuffer>(type) is { } value)
        {
            return type.IsPrimitive || type == typeof(string)
                ? value
                : Wrap(type.IsEnum ? typeof(EnumNames<,,>) : typeof(Fresh<,,>), value);
        }

        object? standard = Objects.CreateFormatter<TWriteBuffer, TReadBuffer>(type);
        if (type.IsAbstract)
        {
            return Wrap(typeof(KnownCases<,,>), standard);
        }

        return allowedOf is null
            ? Wrap(typeof(Fresh<,,>), standard)
            : Wrap(typeof(KnownMembers<,,>), standard, KeysOf(type), allowedOf(type));

        object? Wrap(Type guard, object? inner, params object[] more) =>
            inner is null
                ? null
                : Activator.CreateInstance(
                    guard.MakeGenericType(typeof(TWriteBuffer), typeof(TReadBuffer), type),
                    [inner, .. more]
                );
    }

    /// <summary>Returns the public properties and fields of a type, which MessagePack writes unless they are ignored.</summary>
    public static MemberInfo[] MembersOf(Type type) =>
        [.. type.GetProperties().Where(IsGetter), .. type.GetFields().Where(one => !one.IsStatic)];

    private static bool IsGetter(PropertyInfo property) =>
        property.GetMethod is { IsPublic: true, IsStatic: false } && property.GetIndexParameters().Length == 0;

    public static bool IsIgnored(MemberInfo member) =>
        member.IsDefined(typeof(IgnoreMemberAttribute)) || member.IsDefined(typeof(IgnoreDataMemberAttribute));

    /// <summary>Returns the name or the number under which a member is stored.</summary>
    public static object KeyOf(MemberInfo member, Type owner)
    {
        if (member.GetCustomAttribute<KeyAttribute>() is { } key)
        {
            return key.StringKey ?? (object)key.IntKey!;
        }

        if (NamingOf(owner) is { } naming)
        {
            return naming.ConvertName(member.Name);
        }

        if (member.GetCustomAttribute<DataMemberAttribute>() is not { } data)
        {
            return member.Name;
        }

        return data.Order >= 0 ? (object)data.Order : data.Name ?? member.Name;
    }

    private static HashSet<object> KeysOf(Type type) =>
        [.. MembersOf(type).Where(member => !IsIgnored(member)).Select(member => KeyOf(member, type))];

    // MessagePack converts names by the same rules as System.Text.Json.
    private static JsonNamingPolicy? NamingOf(Type type) =>
        type.GetCustomAttribute<MessagePackObjectAttribute>()?.KeyNamingPolicy switch
        {
            KeyNamingPolicy.CamelCase => JsonNamingPolicy.CamelCase,
            KeyNamingPolicy.PascalCase => JsonNamingPolicy.PascalCase,
            KeyNamingPolicy.SnakeCaseLower => JsonNamingPolicy.SnakeCaseLower,
            KeyNamingPolicy.SnakeCaseUpper => JsonNamingPolicy.SnakeCaseUpper,
            KeyNamingPolicy.KebabCaseLower => JsonNamingPolicy.KebabCaseLower,
            KeyNamingPolicy.KebabCaseUpper => JsonNamingPolicy.KebabCaseUpper,
            _ => null,
        };

    // Any client of the cluster may have written the bytes. MessagePack's defaults are made for that, and their limit
    // on depth also ends a cycle. Two checks are off, because a record lacks the members that its type has gained.
    private static MessagePackSerializerOptions NewOptions(Func<Type, string[]>? allowedOf) =>
        new(
            new MessagePackFormatterResolver(new MessagePackFormats(allowedOf))
            {
                ValidateRequiredMembers = false,
                ValidateNullableAnnotations = false,
            }
        );
}
