using System.Collections;
using System.Runtime.CompilerServices;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// Recognizes a forgotten <c>await</c>, which compiles wherever a call takes a value of any type. On a replica such
/// code often works, because a local read completes at once. Through a client it would lose its writes, so it is always
/// refused.
/// </summary>
internal static class Unawaited
{
    private static readonly Type[] Structs =
    [
        typeof(ValueTask),
        typeof(ValueTask<>),
        typeof(ConfiguredTaskAwaitable),
        typeof(ConfiguredTaskAwaitable<>),
        typeof(ConfiguredValueTaskAwaitable),
        typeof(ConfiguredValueTaskAwaitable<>),
    ];

    /// <summary>Returns whether a value is a task of any kind, or a collection of tasks.</summary>
    public static bool IsTask<T>(T value) =>
        Known<T>.IsTask || (Known<T>.MayHideTask && value is not null && IsTask(value.GetType()));

    /// <summary>
    /// Returns the result of a transaction's function, unless it stands for work that has not been done yet.
    /// </summary>
    /// <exception cref="ArgumentException">It is a task, or a lazy sequence, whose elements are made only when it is
    /// read.</exception>
    public static T RequireFinished<T>(T result)
    {
        if (IsTask(result))
        {
            throw TransactionErrors.ReturnsTask();
        }

        // The iterators of LINQ and of `yield return` are their own first enumerator, and collections are not.
        return result is IEnumerable and IEnumerator ? throw TransactionErrors.ReturnsLazySequence() : result;
    }

    private static bool IsTask(Type type)
    {
        if (
            typeof(Task).IsAssignableFrom(type)
            || Structs.Contains(type.IsGenericType ? type.GetGenericTypeDefinition() : type)
        )
        {
            return true;
        }

        Type[] elements = type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments;
        return typeof(IEnumerable).IsAssignableFrom(type) && Array.Exists(elements, IsTask);
    }

    private static class Known<T>
    {
        public static readonly bool IsTask = Unawaited.IsTask(typeof(T));

        public static readonly bool MayHideTask = typeof(T) == typeof(object) || typeof(T).IsInterface;
    }
}
