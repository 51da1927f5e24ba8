using System.Collections.Concurrent;
using System.Reflection;

namespace Loom.Core.Records;

/// <summary>Converts an id of the application's own type to the value under which it is stored, and back.</summary>
internal sealed record IdConversion(Type ValueType, Func<object, object?> ToValue, Func<object, object> FromValue)
{
    // A type keeps its first conversion. Otherwise two maps of one process could store one id under two keys.
    private static readonly ConcurrentDictionary<Type, IdConversion> Known = new();

    /// <summary>
    /// The functions that the application has registered, or null if Loom has recognized the type itself.
    /// </summary>
    public (Delegate ToValue, Delegate FromValue)? Registration { get; init; }

    /// <summary>The property that holds the id's value, or null if a function computes that value.</summary>
    public PropertyInfo? Property { get; init; }

    /// <summary>
    /// Returns the conversion of a type: the registered one, or else one that is found by reflection.
    /// </summary>
    /// <exception cref="NotSupportedException">The type is neither registered nor recognized.</exception>
    public static IdConversion Of(Type type) => Known.GetOrAdd(type, IdShapes.Recognize);

    public static void Register(Type type, IdConversion conversion)
    {
        IdConversion first = Known.GetOrAdd(type, conversion);
        if (!Equals(first.Registration, conversion.Registration))
        {
            throw new InvalidOperationException(
                $"This process already stores {type.Name} in another way, which stays in use. Register the type once, before you create the first map that uses it."
            );
        }
    }
}
