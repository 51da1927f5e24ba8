using System.Reflection;

namespace Loom.Store;

/// <summary>
/// Gives a type of payload the name under which its jobs are stored. Without it, the kind is the type's name, without
/// its namespace. So add it before you rename a type whose jobs may still wait.
/// </summary>
/// <param name="name">1 to 200 characters, without '/'.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Interface)]
public sealed class JobKindAttribute(string name) : Attribute
{
    /// <summary>The name of the kind.</summary>
    public string Name => name;

    /// <summary>Null: the type does not say what its job is for, as text, numbers, lists and anonymous types do not.</summary>
    /// <exception cref="ArgumentException">The type is no payload: the compiler chose the typed call for want of another.</exception>
    internal static string? Of<T>() =>
        Known<T>.Mistake is { } mistake ? throw new ArgumentException(mistake) : Known<T>.Kind;

    /// <summary>The options, with the kind of the type unless they name one.</summary>
    internal static JobOptions? Add<T>(JobOptions? options)
    {
        string? kind = Of<T>();
        return options is null ? Known<T>.Options
            : options.Kind is null ? options with { Kind = kind }
            : options;
    }

    private static class Known<T>
    {
        public static readonly string? Kind = typeof(T).GetCustomAttribute<JobKindAttribute>()?.Name
            ?? (IsOwn(typeof(T)) ? typeof(T).Name : null);

        public static readonly JobOptions Options = new() { Kind = Kind };

        public static readonly string? Mistake =
            typeof(T) == typeof(JobGraph)
                ? "A JobGraph is no payload. Nothing was written. Enqueue each graph by itself. For a schedule or a step, let its handler call AddSteps."
            : typeof(T).GenericTypeArguments is [_, var second] && second == typeof(JobOptions)
                ? "A pair with JobOptions is no payload. Nothing was written. Call EnqueueManyAsync(payloads, payload => options)."
            : null;

        private static bool IsOwn(Type type) =>
            type is { IsGenericType: false, IsArray: false, Name: not ['<', ..] }
            && type.Namespace?.Split('.')[0] != nameof(System);
    }

    /// <summary>Refuses to read the payload of a job as a type of another kind.</summary>
    internal static void Require<T>(string id, string? stored)
    {
        if (stored is not null && Of<T>() is { } asked && stored != asked)
        {
            throw new LoomException(
                LoomErrorCode.UnreadableRecord,
                $"The job {id} is of the kind '{stored}', and {typeof(T).Name} is of the kind '{asked}'. Nothing was applied. If the type was renamed, give it [JobKind(\"{stored}\")]."
            );
        }
    }
}
