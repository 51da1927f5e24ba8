using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Loom.Core.Values;

/// <summary>
/// Helps to compare a collection with the copy that was read back. The state of a collection is its elements and its
/// comparer. Its capacity and its count of changes are not state, and neither is its class if a member promises only an
/// interface.
/// </summary>
internal static class Collections
{
    private static readonly ConditionalWeakTable<Type, Facts> Known = [];

    /// <summary>The placeholder key for the elements of a collection that is no dictionary.</summary>
    private static readonly object NoKey = new();

    /// <summary>
    /// Returns whether a collection may be deserialized as another class than it had, as an array behind
    /// <c>IReadOnlyList</c> may become a list.
    /// </summary>
    public static bool AreInterchangeable(Type declared, object put, object read) =>
        declared.IsInterface
        && put is IEnumerable and not string
        && read is IEnumerable
        && (TypeFacts.IsOfRuntime(put.GetType()) || put.GetType().Name.StartsWith('<'))
        && !StopsBeingASet(declared, put, read);

    /// <summary>Whether a field of a collection only holds its elements, perhaps with spare room.</summary>
    public static bool IsStorage(StateField field) =>
        TypeFacts.IsOfRuntime(field.Field.DeclaringType!) || (field.Field.FieldType.IsArray && field.Property is null);

    public static bool IsStack(Type type) => type.Name.Contains("Stack", StringComparison.Ordinal);

    /// <summary>Whether a collection is a set or a dictionary.</summary>
    public static bool IsUnordered(object collection) => FactsOf(collection.GetType()).IsUnordered;

    /// <summary>Whether a declared type is a set or a dictionary.</summary>
    public static bool IsUnorderedType(Type type) => FactsOf(type).IsUnordered;

    /// <summary>The comparer of a set or a dictionary, or null if it has none or acts like the default one.</summary>
    public static object? ComparerOf(object collection)
    {
        PropertyInfo? property = FactsOf(collection.GetType()).Comparer;
        if (property?.GetValue(collection) is not { } comparer)
        {
            return null;
        }

        // MessagePack reads with comparers of its own, which differ only in their hash codes.
        Type type = comparer.GetType();
        bool isDefault =
            type.Namespace is "System.Collections.Generic" or "MessagePack"
            && type.Name is not ("DelegateEqualityComparer`1" or "ComparisonComparer`1");
        bool isOrdinal =
            comparer == StringComparer.Ordinal && TypeFacts.Is(property.PropertyType, typeof(IEqualityComparer<>));
        return isDefault || isOrdinal ? null : comparer;
    }

    /// <summary>
    /// The declared types of the keys and of the values or elements. They are <c>object</c> where none is known.
    /// </summary>
    public static (Type Key, Type Element) TypesOf(Type collection, bool isDictionary)
    {
        Type element = FactsOf(collection).Element;
        return isDictionary && element.GenericTypeArguments is [Type key, Type value]
            ? (key, value)
            : (typeof(object), element);
    }

    /// <summary>
    /// Pairs each element with its copy: by position, or by key in a set or a dictionary, whose order may change.
    /// </summary>
    /// <returns>The pairs, or null if the numbers of elements differ.</returns>
    public static List<(DictionaryEntry Put, DictionaryEntry Read)>? Align(IEnumerable put, IEnumerable read)
    {
        bool hasKeys = put is IDictionary && read is IDictionary;
        List<DictionaryEntry> after = [.. EntriesOf(read, hasKeys)];

        // One more than the copy has is enough, also of a sequence that never ends.
        List<DictionaryEntry> before = [.. EntriesOf(put, hasKeys).Take(after.Count + 1)];
        if (before.Count != after.Count)
        {
            return null;
        }

        if (!IsUnordered(read))
        {
            return [.. before.Zip(after)];
        }

        // An element that equals only itself finds no copy by its key, and keeps its position.
        ILookup<object?, DictionaryEntry> byKey = after.ToLookup(entry => hasKeys ? entry.Key : entry.Value);
        return
        [
            .. before.Select(
                (entry, position) =>
                    (entry, byKey[hasKeys ? entry.Key : entry.Value].ToArray() is [var only] ? only : after[position])
            ),
        ];
    }

    /// <summary>
    /// Returns whether a set comes back as a list, which would accept an element a second time. That does not count if
    /// the member's type cannot add, or for the entities that EF Core's templates keep in a set, because each of those
    /// is another object anyway.
    /// </summary>
    private static bool StopsBeingASet(Type declared, object put, object read) =>
        TypeFacts.Is(declared, typeof(ICollection<>))
        && IsUnordered(put)
        && !IsUnordered(read)
        && TypeFacts.IsComparedByValue(declared.GenericTypeArguments[0]);

    private static IEnumerable<DictionaryEntry> EntriesOf(IEnumerable collection, bool hasKeys)
    {
        if (!hasKeys)
        {
            foreach (object? element in collection)
            {
                yield return new(NoKey, element);
            }

            yield break;
        }

        foreach (DictionaryEntry entry in (IDictionary)collection)
        {
            yield return entry;
        }
    }

    private static Facts FactsOf(Type type) => Known.GetValue(type, Describe);

    [DynamicDependency("Comparer", typeof(Dictionary<,>))]
    [DynamicDependency("Comparer", typeof(HashSet<>))]
    [DynamicDependency("Comparer", typeof(OrderedDictionary<,>))]
    [DynamicDependency("Comparer", typeof(SortedDictionary<,>))]
    [DynamicDependency("Comparer", typeof(SortedList<,>))]
    [DynamicDependency("Comparer", typeof(SortedSet<>))]
    [DynamicDependency("Comparer", typeof(ConcurrentDictionary<,>))]
    [DynamicDependency("Comparer", typeof(System.Collections.Frozen.FrozenDictionary<,>))]
    [DynamicDependency("Comparer", typeof(System.Collections.Frozen.FrozenSet<>))]
    [DynamicDependency("KeyComparer", typeof(ImmutableDictionary<,>))]
    [DynamicDependency("KeyComparer", typeof(ImmutableHashSet<>))]
    [DynamicDependency("KeyComparer", typeof(ImmutableSortedDictionary<,>))]
    [DynamicDependency("KeyComparer", typeof(ImmutableSortedSet<>))]
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "The attributes above keep the comparers.")]
    private static Facts Describe(Type type)
    {
        Type[] interfaces = [type, .. type.GetInterfaces()];
        Type? sequence = Array.Find(interfaces, one => TypeFacts.Is(one, typeof(IEnumerable<>)));
        return new(
            type.GetElementType() ?? sequence?.GenericTypeArguments[0] ?? typeof(object),
            Array.Find(type.GetProperties(), property => property.Name is "Comparer" or "KeyComparer"),
            Array.Exists(interfaces, one =>
                one == typeof(IDictionary)
                || TypeFacts.Is(one, typeof(ISet<>))
                || TypeFacts.Is(one, typeof(IReadOnlySet<>))
            )
        );
    }

    private sealed record Facts(Type Element, PropertyInfo? Comparer, bool IsUnordered);
}
