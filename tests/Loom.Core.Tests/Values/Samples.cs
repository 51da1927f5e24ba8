using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Text.Json.Serialization;

namespace Loom.Core.Tests.Values;

/// <summary>
/// Values of any public type, made by reflection: every property differs from its default. The same seed gives equal
/// contents in other objects.
/// </summary>
internal sealed class Samples
{
    private const int MaxDepth = 6;

    private int next;

    /// <summary>The public types that hold data and nothing else: records, and enums.</summary>
    public static IEnumerable<Type> ValueTypes(params Assembly[] assemblies) =>
        from assembly in assemblies
        from type in assembly.GetExportedTypes()
        where !type.IsAbstract && (type.IsEnum || IsRecord(type))
        orderby type.FullName
        select type.IsGenericTypeDefinition
            ? type.MakeGenericType([.. type.GetGenericArguments().Select(_ => typeof(string))])
            : type;

    public object? Of(Type type, int depth = 0)
    {
        next++;
        return IsCode(type)
            ? null
            : Plain(type)
                ?? Many(type, depth)
                ?? (
                    depth > MaxDepth ? null
                    : Concrete(type) is { } known ? Record(known, depth)
                    : null
                );
    }

    /// <summary>All that can be read of a value, as text. Two values are alike when their texts are.</summary>
    public static string Text(object? value, int depth = 0) =>
        value switch
        {
            null => "none",
            ReadOnlyMemory<byte> bytes => Convert.ToHexString(bytes.Span),
            string or IFormattable => Convert.ToString(value, CultureInfo.InvariantCulture)!,
            bool or Enum => value.ToString()!,
            IEnumerable many => $"[{string.Join(", ", many.Cast<object?>().Select(one => Text(one, depth + 1)))}]",
            _ when depth > MaxDepth * 2 => "…",
            _ =>
                $"{value.GetType().Name} {{ {string.Join(", ", Stored(value.GetType()).Select(p => $"{p.Name} {Text(p.GetValue(value), depth + 1)}"))} }}",
        };

    /// <summary>What a value is made of, and not what is computed from that.</summary>
    public static IEnumerable<PropertyInfo> Stored(Type type) =>
        type.GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Where(p => p.GetIndexParameters().Length == 0 && !IsCode(p.PropertyType) && IsStored(type, p));

    /// <summary>Lists are compared by reference, as those of all records are.</summary>
    public static bool HasList(Type type) =>
        Stored(type)
            .Any(p =>
                (p.PropertyType.IsGenericType && typeof(IEnumerable).IsAssignableFrom(p.PropertyType))
                || (IsRecord(p.PropertyType) && HasList(p.PropertyType))
            );

    // Faults and functions are no data: System.Text.Json writes neither.
    private static bool IsCode(Type type) =>
        typeof(Exception).IsAssignableFrom(type) || typeof(Delegate).IsAssignableFrom(type);

    private static bool IsStored(Type type, PropertyInfo property) =>
        property.DeclaringType!.GetField(
            $"<{property.Name}>k__BackingField",
            BindingFlags.NonPublic | BindingFlags.Instance
        )
            is not null
        || !IsRecord(type);

    private static bool IsRecord(Type type) =>
        type.GetMethod("<Clone>$") is not null
        || (
            type.IsValueType
            && type.GetMethod("PrintMembers", BindingFlags.NonPublic | BindingFlags.Instance) is not null
        );

    private object? Plain(Type type) =>
        Nullable.GetUnderlyingType(type) is { } inner ? Of(inner)
        : type == typeof(string) ? $"text {next}"
        : type == typeof(bool) ? true
        : type == typeof(ReadOnlyMemory<byte>) ? new ReadOnlyMemory<byte>([0xFF, (byte)next, 0])
        : type == typeof(TimeSpan) ? TimeSpan.FromMilliseconds(next)
        : type == typeof(DateTimeOffset) ? DateTimeOffset.UnixEpoch.AddDays(next)
        : type.IsEnum ? Enum.GetValues(type).GetValue(Enum.GetValues(type).Length - 1)
        : type.IsPrimitive ? Convert.ChangeType(next % 100, type, CultureInfo.InvariantCulture)
        : null;

    private object? Many(Type type, int depth)
    {
        if (!type.IsGenericType || !typeof(IEnumerable).IsAssignableFrom(type))
        {
            return null;
        }

        Type[] of = type.GetGenericArguments();
        if (of.Length == 2)
        {
            IDictionary pairs = (IDictionary)Activator.CreateInstance(typeof(Dictionary<,>).MakeGenericType(of))!;
            pairs.Add(Of(of[0], depth + 1)!, Of(of[1], depth + 1));
            return pairs;
        }

        IList list = (IList)Activator.CreateInstance(typeof(List<>).MakeGenericType(of))!;
        foreach (Type kind in of[0].IsAbstract && !of[0].IsInterface ? Derived(of[0]) : [of[0]])
        {
            if (Of(kind, depth + 1) is { } one)
            {
                list.Add(one);
            }
        }

        return list;
    }

    private object Record(Type type, int depth)
    {
        ConstructorInfo? constructor = type.GetConstructors(
                BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance
            )
            .Where(c => c.IsPublic || c.IsDefined(typeof(JsonConstructorAttribute)))
            .Where(c => c.GetParameters() is not [{ } only] || only.ParameterType != type)
            .MaxBy(c => c.GetParameters().Length);
        object made = constructor is null
            ? Activator.CreateInstance(type)!
            : constructor.Invoke([.. constructor.GetParameters().Select(p => Of(p.ParameterType, depth + 1))]);
        string[] given = [.. constructor?.GetParameters().Select(p => p.Name!) ?? []];
        foreach (
            PropertyInfo property in Stored(type)
                .Where(p => p.SetMethod is { IsPublic: true } && !given.Contains(p.Name))
        )
        {
            property.SetValue(made, Of(property.PropertyType, depth + 1));
        }

        return made;
    }

    private static Type? Concrete(Type type) =>
        !type.IsAbstract ? (type == typeof(object) ? null : type)
        : type.IsInterface ? null
        : Derived(type).First();

    private static IEnumerable<Type> Derived(Type type) =>
        type.Assembly.GetExportedTypes().Where(t => t.BaseType == type);
}
