using System.Reflection;

namespace Loom.TestSupport;

/// <summary>
/// One value of each kind, made by reflection: a test that runs each kind through a switch covers a new kind by itself.
/// </summary>
public static class Kinds
{
    /// <summary>One of each record that is derived from <paramref name="type"/>.</summary>
    public static IReadOnlyList<object> Of(Type type)
    {
        ArgumentNullException.ThrowIfNull(type);
        return
        [
            .. type
                .Assembly.GetTypes()
                .Where(derived => !derived.IsAbstract && type.IsAssignableFrom(derived))
                .Select(Make),
        ];
    }

    private static object Make(Type type)
    {
        // The primary constructor; a record has a private one that copies, too.
        ConstructorInfo constructor = type.GetConstructors().MaxBy(c => c.GetParameters().Length)!;
        object made = constructor.Invoke([.. constructor.GetParameters().Select(p => Value(p.ParameterType))]);
        type.GetProperty("MaxBytes")?.SetValue(made, 1L << 20);
        return made;
    }

    private static object? Value(Type type) =>
        type == typeof(string) ? "name"
        : type == typeof(bool) ? false
        : type == typeof(ReadOnlyMemory<byte>) ? new ReadOnlyMemory<byte>([.. Enumerable.Repeat((byte)'k', 32)])
        : type == typeof(KeyRange) ? KeyRange.Single("key"u8.ToArray())
        : type.IsEnum ? Enum.GetValues(type).GetValue(0)
        : type.IsPrimitive ? Convert.ChangeType(1, type, null)
        : Nullable.GetUnderlyingType(type) is { } plain ? Value(plain)
        : type.IsGenericType && type.GetGenericTypeDefinition() == typeof(IReadOnlyList<>)
            ? List(type.GetGenericArguments()[0])
        : Make(type);

    /// <summary>Of one element; an abstract one has no value, so that list is empty.</summary>
    private static Array List(Type element)
    {
        Array list = Array.CreateInstance(element, element.IsAbstract ? 0 : 1);
        if (list.Length > 0)
        {
            list.SetValue(Value(element), 0);
        }

        return list;
    }
}
