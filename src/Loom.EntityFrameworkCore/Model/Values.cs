using System.Globalization;
using System.Text;
using Loom.Core.Model;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Model;

/// <summary>Converts and orders the values with which queries compute. They have the types that columns store.</summary>
internal static class Values
{
    public static readonly object True = true;
    public static readonly object False = false;

    private static readonly object[] SmallNumbers = [.. Enumerable.Range(0, 1024).Cast<object>()];

    public static Comparer<object?> Order { get; } = Comparer<object?>.Create(Compare);

    public static object Box(bool value) => value ? True : False;

    public static object Box(int value) => (uint)value < (uint)SmallNumbers.Length ? SmallNumbers[value] : value;

    /// <summary>Returns the type in which the database holds the values of a mapping.</summary>
    public static Type StoredTypeOf(RelationalTypeMapping mapping)
    {
        Type type = mapping.Converter?.ProviderClrType ?? mapping.ClrType;
        return mapping is StructuralJsonTypeMapping ? typeof(string) : Nullable.GetUnderlyingType(type) ?? type;
    }

    /// <summary>Converts a value of the application to the value that the database holds.</summary>
    public static object? ToStored(RelationalTypeMapping? mapping, object? value)
    {
        if (mapping?.Converter is { } converter)
        {
            Type model = Nullable.GetUnderlyingType(mapping.ClrType) ?? mapping.ClrType;

            // C# compares enums as numbers, so a constant may arrive as one.
            value = converter.ConvertToProvider(model.IsEnum && IsNumber(value) ? Enum.ToObject(model, value!) : value);
        }

        return value is Enum named
            ? Convert.ChangeType(named, named.GetTypeCode(), CultureInfo.InvariantCulture)
            : value;
    }

    /// <summary>Returns whether a value fits a long without loss. A char counts, because C# computes with its code.</summary>
    public static bool IsWhole(object? value) =>
        value is int or long or short or byte or sbyte or ushort or uint or char;

    public static bool IsNumber(object? value) => IsWhole(value) || value is ulong or decimal or double or float;

    public static long AsLong(object value) =>
        value is int number ? number : Convert.ToInt64(value, CultureInfo.InvariantCulture);

    public static double AsDouble(object value) =>
        value is char letter ? letter : Convert.ToDouble(value, CultureInfo.InvariantCulture);

    public static decimal AsDecimal(object value) =>
        value is char letter ? letter : Convert.ToDecimal(value, CultureInfo.InvariantCulture);

    public static string AsText(object value) =>
        value as string ?? Convert.ToString(value, CultureInfo.InvariantCulture)!;

    /// <summary>Compares two values in the order of sorts and indexes. Null comes first.</summary>
    public static int Compare(object? left, object? right) =>
        (left, right) switch
        {
            (null, _) => right is null ? 0 : -1,
            (_, null) => 1,
            (int a, int b) => a.CompareTo(b),
            (string a, string b) => CompareText(a, b),
            (Guid a, Guid b) => a.CompareTo(b),
            (DateTime a, DateTime b) => a.CompareTo(b),
            (byte[] a, byte[] b) => a.AsSpan().SequenceCompareTo(b),
            _ when left.GetType() == right.GetType() => ((IComparable)left).CompareTo(right),
            _ when IsWhole(left) && IsWhole(right) => AsLong(left).CompareTo(AsLong(right)),
            (double or float, _) or (_, double or float) when IsNumber(left) && IsNumber(right) => AsDouble(left)
                .CompareTo(AsDouble(right)),
            _ when IsNumber(left) && IsNumber(right) => AsDecimal(left).CompareTo(AsDecimal(right)),
            (DateTime a, DateTimeOffset b) => a.CompareTo(b.UtcDateTime),
            (DateTimeOffset a, DateTime b) => a.UtcDateTime.CompareTo(b),
            _ => CompareText(AsText(left), AsText(right)),
        };

    /// <summary>Casts a value as C# does in a checked context. A time without an offset counts as UTC.</summary>
    public static object Cast(object value, Type type)
    {
        if (value.GetType() == type || type == typeof(object))
        {
            return value;
        }

        if (value is int whole && (type == typeof(long) || type == typeof(decimal)))
        {
            return type == typeof(long) ? (long)whole : (object)(decimal)whole;
        }

        if (type.IsEnum)
        {
            return value is string name ? Enum.Parse(type, name) : Enum.ToObject(type, value);
        }

        bool isInteger = Type.GetTypeCode(type) is >= TypeCode.Char and <= TypeCode.UInt64;
        object convertible = value switch
        {
            _ when type == typeof(string) => AsText(value),
            DateTime time when type == typeof(DateTimeOffset) => new DateTimeOffset(time.Ticks, TimeSpan.Zero),
            DateTimeOffset time when type == typeof(DateTime) => time.UtcDateTime,
            char letter => (int)letter,
            double or float when isInteger => Math.Truncate(AsDouble(value)),
            decimal number when isInteger => Math.Truncate(number),
            _ => value,
        };
        return Convert.ChangeType(convertible, type, CultureInfo.InvariantCulture);
    }

    /// <summary>Estimates the memory of a value, or of an array of values.</summary>
    public static long Weigh(object? value)
    {
        if (value is not object?[] parts)
        {
            return value switch
            {
                null => 0,
                string text => 24 + (2L * text.Length),
                byte[] bytes => 24 + bytes.Length,
                IHasWeight heavy => heavy.Bytes,
                _ => 32,
            };
        }

        long sum = 32 + (8L * parts.Length);
        foreach (object? part in parts)
        {
            sum += Weigh(part);
        }

        return sum;
    }

    private static int CompareText(string left, string right)
    {
        const int MaxOnStack = 128;
        if (left == right)
        {
            return 0;
        }

        if (left.Length > MaxOnStack || right.Length > MaxOnStack)
        {
            return TextOrder.Compare(Encoding.UTF8.GetBytes(left), Encoding.UTF8.GetBytes(right));
        }

        Span<byte> a = stackalloc byte[3 * left.Length];
        Span<byte> b = stackalloc byte[3 * right.Length];
        return TextOrder.Compare(a[..Encoding.UTF8.GetBytes(left, a)], b[..Encoding.UTF8.GetBytes(right, b)]);
    }
}

/// <summary>An object that knows about how much memory it holds.</summary>
internal interface IHasWeight
{
    long Bytes { get; }
}
