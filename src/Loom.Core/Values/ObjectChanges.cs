using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Loom.Core.Values;

/// <summary>Finds out whether the application can change an object, and whether it has.</summary>
internal static class ObjectChanges
{
    /// <summary>Types that nest deeper than this count as mutable. That also ends the search in a recursive type.</summary>
    private const int MaxTypeDepth = 6;

    /// <summary>
    /// Returns whether no code can change a value of exactly this type. The fields of a struct may be writable, because
    /// each caller has its own copy of them.
    /// </summary>
    public static bool IsImmutable(Type type) => IsImmutable(type, 0);

    /// <summary>Compares an object with the state that it had earlier.</summary>
    /// <param name="format">The format in which the object is stored.</param>
    /// <param name="value">The object.</param>
    /// <param name="bytes">Its earlier bytes.</param>
    /// <param name="restore">Creates a new object with the earlier state.</param>
    /// <returns>The path of the first changed member, which may be empty, or null if nothing has changed.</returns>
    public static string? Find(ValueFormat format, object value, ReadOnlyMemory<byte> bytes, Func<object> restore)
    {
        if (format.TryWrite(value) is { } now && bytes.Span.SequenceEqual(now))
        {
            return null;
        }

        // Other bytes prove nothing, because the stored ones may lack new members or have unknown ones.
        object earlier = restore();
        if (Compare(format, value, earlier) is null)
        {
            return null;
        }

        CallGetters(value);
        CallGetters(earlier);
        if (Compare(format, value, earlier) is not { } difference)
        {
            return null;
        }

        // If even two new copies differ, as with a random default, a difference says nothing about the application.
        object control = restore();
        CallGetters(control);
        return Compare(format, control, earlier)?.Path == difference.Path ? null : difference.Path;
    }

    private static bool IsImmutable(Type type, int depth)
    {
        if (TypeFacts.IsScalar(type))
        {
            return true;
        }

        bool mayHideState = !type.IsValueType && (TypeFacts.IsOfRuntime(type) || (depth > 0 && !type.IsSealed));
        return !mayHideState
            && depth < MaxTypeDepth
            && StateField.AreVisible
            && Array.TrueForAll(StateField.Of(type), one =>
                (type.IsValueType || one.Field.IsInitOnly) && IsImmutable(one.Field.FieldType, depth + 1)
            );
    }

    /// <summary>Returns the first difference, or null if two objects have the same bytes or the same fields.</summary>
    private static Loss? Compare(ValueFormat format, object one, object other)
    {
        if (format.TryWrite(one) is { } bytes && bytes.AsSpan().SequenceEqual(format.TryWrite(other)))
        {
            return null;
        }

        try
        {
            return StateComparer.Compare(format, one, other);
        }
        catch (ObjectDisposedException)
        {
            // The object holds a JsonElement, whose document the application has disposed of after the put.
            return null;
        }
    }

    /// <summary>
    /// Calls the public getters of an object and of all objects in it. A getter may fill a cache, so two objects are
    /// comparable only if the same getters have run on both.
    /// </summary>
    private static void CallGetters(object value) => CallGetters(value, new(ReferenceEqualityComparer.Instance));

    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A trimmed getter has filled no cache.")]
    private static void CallGetters(object? value, HashSet<object> visited)
    {
        if (value is null or byte[] || TypeFacts.IsScalar(value.GetType()) || !visited.Add(value))
        {
            return;
        }

        RuntimeHelpers.EnsureSufficientExecutionStack();
        Type type = value.GetType();
        if (TypeFacts.IsOfRuntime(type))
        {
            IEnumerable? elements = value is IDictionary dictionary ? dictionary.Values : value as IEnumerable;
            foreach (object? element in elements ?? Array.Empty<object>())
            {
                CallGetters(element, visited);
            }

            return;
        }

        // The fields come first, so that the walk does not follow the objects that getters create.
        foreach (StateField field in StateField.Of(type).Where(one => !one.IsIgnored))
        {
            CallGetters(field.Field.GetValue(value), visited);
        }

        Array.ForEach(type.GetProperties(BindingFlags.Instance | BindingFlags.Public), one => CallGetter(value, one));
    }

    private static void CallGetter(object owner, PropertyInfo property)
    {
        try
        {
            if (property.CanRead && property.GetIndexParameters().Length == 0)
            {
                _ = property.GetValue(owner);
            }
        }
        catch (Exception exception) when (exception is TargetInvocationException or NotSupportedException)
        {
            // A getter may be invalid in this state, or return a span.
        }
    }
}
