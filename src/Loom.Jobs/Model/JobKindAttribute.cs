using System.Reflection;
using System.Text.Json.Serialization;

namespace Loom.Jobs;

/// <summary>
/// Gives a type of payload or of signal the name under which it is stored. Without it, the kind is the type's full name, such
/// as <c>Shop.Export</c>. So add it before you rename or move a type whose jobs may still wait.
/// </summary>
/// <param name="name">1 to 200 characters, without '/'.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Interface)]
public sealed class JobKindAttribute(string name) : Attribute
{
    /// <summary>The name of the kind.</summary>
    public string Name => name;

    /// <summary>Null: the type does not say what its job is for, as text, numbers, lists and anonymous types do not.</summary>
    internal static string? Of<T>() => Known<T>.Options.Kind;

    /// <summary>The given kind, or else that of the type.</summary>
    /// <exception cref="ArgumentException">Neither has one.</exception>
    internal static string Or<T>(string? kind) =>
        kind
        ?? Of<T>()
        ?? throw new ArgumentException(
            $"A job needs a kind, and the type {typeof(T).Name} gives none. Nothing was written. Use a record of your own as the payload, or set Kind in the options."
        );

    /// <exception cref="ArgumentException">The type does not say what the signal is for.</exception>
    internal static string OfSignal<T>() =>
        Known<T>.PolymorphicBase is { } family
            ? throw new ArgumentException(
                $"A signal is known by its type, so a {typeof(T).Name} would never reach a wait for {family.Name}. Nothing was written. Send it and wait for it as {family.Name}: SignalAsync<{family.Name}> and WaitForSignalAsync<{family.Name}>."
            )
            : Of<T>()
                ?? throw new ArgumentException(
                    $"A signal is known by its type, and {typeof(T).Name} says nothing about it. Nothing was written. Use a record of your own, such as Approval(string By)."
                );

    /// <summary>The options, with the kind of the type unless they name one.</summary>
    internal static JobOptions Add<T>(JobOptions? options) =>
        Or<T>(options?.Kind) is var kind && (options ??= Known<T>.Options).Kind is null
            ? options with
            {
                Kind = kind,
            }
            : options!;

    /// <summary>Refuses to read the payload of a job as a type of another kind.</summary>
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

    private static class Known<T>
    {
        public static readonly JobOptions Options = new()
        {
            Kind = typeof(T).GetCustomAttribute<JobKindAttribute>()?.Name
                ?? (IsOwn(typeof(T)) ? typeof(T).FullName!.Replace('+', '.') : null),
        };

        /// <summary>The base class that JSON reads this type as, or null if it has none.</summary>
        public static readonly Type? PolymorphicBase = PolymorphicBaseOf(typeof(T));

        private static Type? PolymorphicBaseOf(Type type) =>
            type.BaseType is not { } parent
                ? null
                : PolymorphicBaseOf(parent)
                    ?? (parent.IsDefined(typeof(JsonDerivedTypeAttribute), inherit: false) ? parent : null);

        private static bool IsOwn(Type type) =>
            type is { IsGenericType: false, IsArray: false, Name: not ['<', ..] }
            && type.Namespace?.Split('.')[0] != nameof(System);
    }
}
