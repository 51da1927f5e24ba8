namespace Loom.EntityFrameworkCore.Model;

/// <summary>
/// The equality of values, and of arrays of values, in joins, groups and sets. It agrees with
/// <see cref="Values.Compare"/>, so two nulls are equal, and so are 1 and 1.0.
/// </summary>
internal sealed class ValueEquality : IEqualityComparer<object?>
{
    public static ValueEquality Instance { get; } = new();

    public static bool Same(object? left, object? right) =>
        (left, right) switch
        {
            (int a, int b) => a == b,
            (string a, string b) => a == b,
            (null, _) or (_, null) => left == right,
            (object?[] a, object?[] b) => a.AsSpan().SequenceEqual(b, Instance),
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
            object?[] parts => OfParts(parts),
            byte[] bytes => Core.Model.Bytes.Hash(bytes.AsSpan(), 0),
            DateTime time => OfBits(time.Ticks),
            DateTimeOffset time => OfBits(time.UtcTicks),
            _ when Values.IsNumber(obj) => OfNumber(obj),
            _ => obj.GetHashCode(),
        };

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
        HashCode hash = default;
        foreach (object? part in parts)
        {
            hash.Add(GetHashCode(part));
        }

        return hash.ToHashCode();
    }
}
