using System.Buffers.Binary;

namespace Loom.Core.Model;

/// <summary>A row with a number that decides most of its comparisons, so that a large sort need not fetch each row from memory.</summary>
/// <param name="Rank">If it is lower than that of another row, this row comes first. Equal ranks say nothing.</param>
/// <param name="Row">The row.</param>
internal readonly record struct RankedRow(ulong Rank, Row Row)
{
    private const int ValueBits = 60;
    private const long Half = 1L << (ValueBits - 1);

    public static RankedRow Of(Row row, RowOrder order)
    {
        (ulong rank, bool descends) = order.Keys is [var first, ..]
            ? (((ulong)row.Place.Values[0].Kind << ValueBits) | RankOf(row.Place.Values[0]), first.IsDescending)
            : (RankOf(row.Place.Id), order.IsIdDescending);
        return new(descends ? ~rank : rank, row);
    }

    public static int Compare(in RankedRow x, in RankedRow y, RowOrder order) =>
        x.Rank != y.Rank ? x.Rank.CompareTo(y.Rank) : order.Compare(x.Row.Place, y.Row.Place);

    private static ulong RankOf(in Scalar value) =>
        value.Kind switch
        {
            ScalarKind.Integer => (ulong)((long)Int128.Clamp(value.Integer, -Half, Half - 1) + Half),
            ScalarKind.Decimal => (ulong)((long)decimal.Clamp(value.Decimal, -Half, Half - 1) + Half),
            ScalarKind.Double when !value.IsUnordered => RankOf(value.Double),
            ScalarKind.Text => RankOf(TextOrder.EncodePrefix(value.Bytes)),
            >= ScalarKind.Date and <= ScalarKind.TimeOfDay => (ulong)((value.Ticks >> (64 - ValueBits)) + Half),
            _ => 0,
        };

    private static ulong RankOf(double number)
    {
        // The two zeros are equal. The bits of a negative number grow as it falls.
        long bits = number == 0 ? 0 : BitConverter.DoubleToInt64Bits(number);
        return (ulong)(bits < 0 ? ~bits : bits | long.MinValue) >> (64 - ValueBits);
    }

    private static ulong RankOf(ReadOnlySpan<byte> bytes)
    {
        Span<byte> first = stackalloc byte[sizeof(ulong)];
        first.Clear();
        bytes[..Math.Min(bytes.Length, first.Length)].CopyTo(first);
        return BinaryPrimitives.ReadUInt64BigEndian(first) >> (64 - ValueBits);
    }
}
