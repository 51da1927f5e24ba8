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
        if (Compare(format, value, earlier) is not { } difference)
        {
            return null;
        }

        // If even two new copies differ, as with a random default, a difference says nothing about the application.
        return Compare(format, restore(), earlier)?.Path == difference.Path ? null : difference.Path;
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
            return StateComparer.CompareStored(format, one, other);
        }
        catch (ObjectDisposedException)
        {
            // The object holds a JsonElement, whose document the application has disposed of after the put.
            return null;
        }
    }
}
