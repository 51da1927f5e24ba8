using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Records;

namespace Loom.Jobs;

/// <summary>
/// Gives a type of payload or of signal the name under which it is stored. Without it, the kind is the type's full
/// name, such as <c>Shop.Export</c>. So add it before you rename or move a type whose jobs may still wait.
/// </summary>
/// <param name="name">1 to 200 characters, without '/'.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Interface)]
public sealed class JobKindAttribute(string name) : Attribute
{
    /// <summary>The name of the kind.</summary>
    public string Name => name;

    /// <summary>
    /// Returns the kind of a type. It returns null for a type that does not say what a job is for, such as text, a
    /// number, a list or an anonymous type.
    /// </summary>
    internal static string? Of<T>() => Known<T>.Options.Kind;

    /// <summary>Returns <paramref name="kind"/> if it is not null, and otherwise the kind of the type.</summary>
    /// <exception cref="ArgumentException">The kind is null, and the type has none.</exception>
    internal static string Or<T>(string? kind) =>
        kind
        ?? Of<T>()
        ?? throw new ArgumentException(
            $"A job needs a kind, and the type {typeof(T).Name} gives none. Nothing was written. Use a record of your own as the payload, or set Kind in the options."
        );

    /// <summary>Returns the kind under which a signal of this type is sent and awaited.</summary>
    /// <param name="json">The JSON options of the store.</param>
    /// <exception cref="ArgumentException">
    /// The type has no kind, or is derived from a polymorphic base class, which must be used in its place.
    /// </exception>
    internal static string OfSignal<T>(JsonSerializerOptions? json) =>
        (PolymorphicBaseByOptions<T>(json) ?? Known<T>.PolymorphicBase) is { } baseType
            ? throw new ArgumentException(
                $"A signal is known by its type, so a {typeof(T).Name} would never reach a wait for {baseType.Name}. Nothing was written. Send it and wait for it as {baseType.Name}: SignalAsync<{baseType.Name}> and WaitForSignalAsync<{baseType.Name}>."
            )
            : Of<T>()
                ?? throw new ArgumentException(
                    $"A signal is known by its type, and {typeof(T).Name} says nothing about it. Nothing was written. Use a record of your own, such as Approval(string By)."
                );

    /// <summary>
    /// Returns options that have a kind: their own if they name one, and otherwise the kind of the type.
    /// </summary>
    internal static JobOptions Add<T>(JobOptions? options)
    {
        string kind = Or<T>(options?.Kind);
        options ??= Known<T>.Options;
        return options.Kind is null ? options with { Kind = kind } : options;
    }

    /// <summary>
    /// Throws if the type has another kind than the stored job, so that a payload is never read as the wrong type.
    /// </summary>
    internal static void Require<T>(string id, string? stored)
    {
        if (Of<T>() is { } asked && stored != asked)
        {
            throw new UnreadableJobException(
                $"The job {id} is of the kind '{stored}', and {typeof(T).Name} is of the kind '{asked}'. If the type was renamed, give it [JobKind(\"{stored}\")].",
                inner: null
            );
        }
    }

    /// <summary>
    /// Returns the topmost base class that is polymorphic under a store's own JSON options, or null if there is none.
    /// Options need no attribute for that: they can infer the derived types of all closed classes, or list them in a modifier.
    /// </summary>
    private static Type? PolymorphicBaseByOptions<T>(JsonSerializerOptions? json)
    {
        if (json is null || StoreJson.Of<T>(json) is not JsonValues<T> { Contract.Options: var options })
        {
            return null;
        }

        return TopmostBaseOf(typeof(T), parent =>
            options.TryGetTypeInfo(parent, out JsonTypeInfo? type) && type.PolymorphismOptions is not null
        );
    }

    private static Type? TopmostBaseOf(Type type, Func<Type, bool> matches) =>
        type.BaseType is not { } parent || parent == typeof(object) || parent == typeof(ValueType)
            ? null
            : TopmostBaseOf(parent, matches) ?? (matches(parent) ? parent : null);

    /// <summary>Caches what reflection has found out about a type.</summary>
    private static class Known<T>
    {
        public static readonly JobOptions Options = new()
        {
            Kind = typeof(T).GetCustomAttribute<JobKindAttribute>()?.Name
                ?? (IsOwn(typeof(T)) ? typeof(T).FullName!.Replace('+', '.') : null),
        };

        /// <summary>
        /// The topmost base class whose attributes list or infer its derived types, or null if the type has no such base.
        /// </summary>
        public static readonly Type? PolymorphicBase = TopmostBaseOf(typeof(T), HasDerivedTypes);

        private static bool HasDerivedTypes(Type type) =>
            type.IsDefined(typeof(JsonDerivedTypeAttribute), inherit: false)
            || type.GetCustomAttribute<JsonPolymorphicAttribute>(inherit: false)
                is { InferClosedTypePolymorphism: true };

        private static bool IsOwn(Type type) =>
            type is { IsGenericType: false, IsArray: false, Name: not ['<', ..] }
            && type.Namespace?.Split('.')[0] != nameof(System);
    }
}
