using System.Diagnostics.CodeAnalysis;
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
            : Wrap(typeof(KnownMembers<,,>), standard, MessagePackMembers.KeysOf(type), allowedOf(type));

        object? Wrap(Type guard, object? inner, params object[] more) =>
            inner is null
                ? null
                : Activator.CreateInstance(
                    guard.MakeGenericType(typeof(TWriteBuffer), typeof(TReadBuffer), type),
                    [inner, .. more]
                );
    }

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
