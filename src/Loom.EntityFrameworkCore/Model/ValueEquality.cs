using System.Runtime.InteropServices;

namespace Loom.EntityFrameworkCore.Model;

/// <summary>
/// The equality of values, and of arrays of values, in joins, groups and sets. It agrees with
/// <see cref="Values.Compare"/>, so two nulls are equal, and so are 1 and 1.0.
/// </summary>
internal sealed class ValueEquality : IEqualityComparer<object?>
{
    public static ValueEquality Instance { get; } = new();

    public static bool Same(object? left, object? right) =>
        left == right
        || (left, right) switch
        {
            (int a, int b) => a == b,
            (string a, string b) => a == b,
            (Guid a, Guid b) => a == b,
            (null, _) or (_, null) => false,
            _ when left.GetType() == typeof(object[]) => right is object?[] parts && SameParts((object?[])left, parts),
            _ => Values.Compare(left, right) == 0,
        };

    bool IEqualityComparer<object?>.Equals(object? x, object? y) => Same(x, y);

    public int GetHashCode(object? obj) =>
        obj switch
        {
            null => 0,
            int number => HashCode.Combine(number),
            string and [char only] => HashCode.Combine((int)only),
            string text => text.GetHashCode(StringComparison.Ordinal),
            Guid id => Core.Model.Bytes.Hash(MemoryMarshal.AsBytes(new ReadOnlySpan<Guid>(in id)), 0),
            object?[] parts => parts is [var only] ? GetHashCode(only) : OfParts(parts),
            byte[] bytes => Core.Model.Bytes.Hash(bytes.AsSpan(), 0),
            DateTime time => OfBits(time.Ticks),
            DateTimeOffset time => OfBits(time.UtcTicks),
            _ when Values.IsNumber(obj) => OfNumber(obj),
            _ => obj.GetHashCode(),
        };

    private static bool SameParts(object?[] left, object?[] right)
    {
        int same = 0;
        while (same < left.Length && left.Length == right.Length && Same(left[same], right[same]))
        {
            same++;
        }

        return same == left.Length && same == right.Length;
    }

    /// <summary>Numbers of different types may be equal, so each is hashed as a double.</summary>
    private static int OfNumber(object value)
    {
        // Two decimals that differ only in trailing zeros may convert to different doubles. The division drops those zeros.
        double number = value is decimal exact
            ? (double)(exact / 1.0000000000000000000000000000m)
            : Values.AsDouble(value);
        return double.IsNaN(number) ? 1
            : number == (int)number ? HashCode.Combine((int)number)
            : OfBits(BitConverter.DoubleToInt64Bits(number));
    }

    private static int OfBits(long bits) => HashCode.Combine((int)bits, (int)(bits >> 32));

    private int OfParts(object?[] parts)
    {
        // The hash of each part is well mixed already.
        int hash = 0;
        foreach (object? part in parts)
        {
            hash = unchecked((hash * -1521134295) + GetHashCode(part));
        }

        return hash;
    }
}
