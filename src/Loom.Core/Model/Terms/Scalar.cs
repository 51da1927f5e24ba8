using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json.Serialization;

namespace Loom.Core.Model;

/// <summary>The types of the values with which terms compute. Values of different kinds sort in this order.</summary>
internal enum ScalarKind : byte
{
    Null,
    Bool,

    /// <summary>Any integer type, and the number of an enum.</summary>
    Integer,
    Decimal,

    /// <summary>A double, or a float as the double that has its value.</summary>
    Double,
    Guid,

    /// <summary>A <see cref="DateOnly"/>.</summary>
    Date,

    /// <summary>A <see cref="DateTime"/> or a <see cref="DateTimeOffset"/>.</summary>
    Time,
    Duration,
    TimeOfDay,
    Text,

    /// <summary>A piece of stored JSON that has not been read as a type.</summary>
    Json,
}

/// <summary>One value of a <see cref="Term"/>. It needs no object, because a query makes a few for each record.</summary>
/// <remarks>
/// Text and JSON are slices of UTF-8, mostly of the record itself. Call <see cref="Detach"/> to keep one after that
/// record's buffer is used again. Equality and order are those of LINQ's default comparers: null comes first, a NaN next,
/// and 1.0 equals 1.00. Only text differs (<see cref="TextOrder"/>).
/// </remarks>
[JsonConverter(typeof(ScalarText))]
internal readonly struct Scalar : IEquatable<Scalar>
{
    private readonly byte[]? array;

    // A slice keeps its start and its length here. A time keeps its ticks in UTC, and its DateTimeKind with its offset.
    private readonly ulong low;
    private readonly ulong high;

    private Scalar(ScalarKind kind, ulong low, ulong high = 0, byte[]? array = null)
    {
        Kind = kind;
        this.low = low;
        this.high = high;
        this.array = array;
    }

    private Scalar(ScalarKind kind, UInt128 bits)
        : this(kind, (ulong)bits, (ulong)(bits >> 64)) { }

    public static Scalar Null => default;

    public ScalarKind Kind { get; }

    public bool IsNull => Kind == ScalarKind.Null;

    public bool IsTrue => Kind == ScalarKind.Bool && low != 0;

    /// <summary>Whether <c>&lt;</c> is false for this value whatever the other one is, as it is for null and NaN.</summary>
    public bool IsUnordered => IsNull || (Kind == ScalarKind.Double && double.IsNaN(Double));

    public Int128 Integer => new(high, low);

    public decimal Decimal => Unsafe.BitCast<UInt128, decimal>(new(high, low));

    public double Double => BitConverter.UInt64BitsToDouble(low);

    public Guid Guid => Unsafe.BitCast<UInt128, Guid>(new(high, low));

    /// <summary>The ticks of a date, a duration or a time of day. Those of a time are in UTC.</summary>
    public long Ticks => (long)low;

    /// <summary>The kind of a time. Local stands for any time that was written with an offset.</summary>
    public DateTimeKind TimeKind => (DateTimeKind)(high & 3);

    public TimeSpan Offset => TimeSpan.FromMinutes((long)high >> 2);

    /// <summary>What a clock with the offset of this time shows, or the midnight of a date.</summary>
    public DateTime Clock => new(Ticks + Offset.Ticks, TimeKind == DateTimeKind.Utc ? TimeKind : default);

    /// <summary>The UTF-8 of text or JSON.</summary>
    public ReadOnlySpan<byte> Bytes => new(array, Start, Length);

    public int Length => array is null ? 0 : (int)high;

    /// <summary>All of a value that is neither text nor JSON, beside its kind (<see cref="OfBits"/>).</summary>
    public UInt128 Bits => new(high, low);

    private int Start => array is null ? 0 : (int)low;

    public static Scalar Of(bool value) => new(ScalarKind.Bool, value ? 1UL : 0UL);

    public static Scalar Of(long value) => new(ScalarKind.Integer, (ulong)value, (ulong)(value >> 63));

    public static Scalar Of(Int128 value) => new(ScalarKind.Integer, (UInt128)value);

    public static Scalar Of(decimal value) => new(ScalarKind.Decimal, Unsafe.BitCast<decimal, UInt128>(value));

    public static Scalar Of(double value) => new(ScalarKind.Double, BitConverter.DoubleToUInt64Bits(value));

    public static Scalar Of(Guid value) => new(ScalarKind.Guid, Unsafe.BitCast<Guid, UInt128>(value));

    public static Scalar Of(DateOnly value) => new(ScalarKind.Date, (ulong)(value.DayNumber * TimeSpan.TicksPerDay));

    public static Scalar Of(TimeSpan value) => new(ScalarKind.Duration, (ulong)value.Ticks);

    public static Scalar Of(TimeOnly value) => new(ScalarKind.TimeOfDay, (ulong)value.Ticks);

    /// <summary>Converts a time that is not local. One without a kind counts as UTC, in every time zone.</summary>
    public static Scalar Of(DateTime value) =>
        new(ScalarKind.Time, (ulong)value.Ticks, value.Kind == DateTimeKind.Utc ? (ulong)DateTimeKind.Utc : 0);

    public static Scalar Of(DateTimeOffset value) =>
        new(
            ScalarKind.Time,
            (ulong)value.UtcTicks,
            (ulong)((long)value.TotalOffsetMinutes << 2) | (ulong)DateTimeKind.Local
        );

    public static Scalar Of(string value) => OfText(Encoding.UTF8.GetBytes(value));

    public static Scalar OfBits(ScalarKind kind, UInt128 bits) => new(kind, bits);

    public static Scalar OfText(ReadOnlyMemory<byte> utf8) => OfBytes(ScalarKind.Text, utf8);

    /// <summary>Wraps one JSON value that has no white space around it.</summary>
    public static Scalar OfJson(ReadOnlyMemory<byte> utf8) =>
        utf8.Span.SequenceEqual("null"u8) ? Null : OfBytes(ScalarKind.Json, utf8);

    /// <summary>Returns the kind of the values that have one of the <see cref="KeyForms"/>, or Null for any other text.</summary>
    public static ScalarKind KindOf(string? form) =>
        form switch
        {
            KeyForms.Integer => ScalarKind.Integer,
            KeyForms.String => ScalarKind.Text,
            KeyForms.Bool => ScalarKind.Bool,
            KeyForms.Guid => ScalarKind.Guid,
            KeyForms.Date => ScalarKind.Date,
            KeyForms.Time => ScalarKind.Time,
            KeyForms.Decimal => ScalarKind.Decimal,
            KeyForms.Double or KeyForms.Float => ScalarKind.Double,
            KeyForms.Duration => ScalarKind.Duration,
            KeyForms.TimeOfDay => ScalarKind.TimeOfDay,
            _ => ScalarKind.Null,
        };

    /// <summary>Compares any two values in the order of a sort.</summary>
    public static int Compare(in Scalar left, in Scalar right) =>
        left.Kind != right.Kind
            ? (int)left.Kind - (int)right.Kind
            : left.Kind switch
            {
                ScalarKind.Integer => left.Integer.CompareTo(right.Integer),
                ScalarKind.Decimal => left.Decimal.CompareTo(right.Decimal),
                ScalarKind.Double => left.Double.CompareTo(right.Double),
                ScalarKind.Guid => left.Guid.CompareTo(right.Guid),
                ScalarKind.Text => TextOrder.Compare(left.Bytes, right.Bytes),
                ScalarKind.Json => left.Bytes.SequenceCompareTo(right.Bytes),
                _ => left.Ticks.CompareTo(right.Ticks),
            };

    /// <summary>Returns a part of the bytes of text or JSON, without a copy.</summary>
    public Scalar Slice(ScalarKind kind, int start, int length) =>
        new(kind, (ulong)(Start + start), (ulong)length, array);

    /// <summary>Returns the same value, which no longer depends on the buffer of a record.</summary>
    public Scalar Detach() => array is null ? this : new(Kind, 0, high, Bytes.ToArray());

    /// <summary>Throws unless the value has this kind. Only a malformed term or record gives it another.</summary>
    public void Require(ScalarKind kind)
    {
        if (Kind != kind)
        {
            throw new FormatException($"A value is of the kind {Kind}, where {kind} was expected.");
        }
    }

    public bool Equals(Scalar other) =>
        Kind == other.Kind && (Kind >= ScalarKind.Text ? Bytes.SequenceEqual(other.Bytes) : Compare(this, other) == 0);

    public override bool Equals(object? obj) => obj is Scalar other && Equals(other);

    /// <summary>Hashes all bits that <see cref="Equals(Scalar)"/> compares, so that no caller can make many values collide.</summary>
    public override int GetHashCode() =>
        Kind switch
        {
            ScalarKind.Text or ScalarKind.Json => Model.Bytes.Hash(Bytes, 0),
            ScalarKind.Integer or ScalarKind.Guid => HashOf(new(high, low), 0),
            ScalarKind.Decimal => HashOfDecimal(),
            ScalarKind.Double when IsUnordered || Double == 0 => 0,
            _ => HashOf(low, 0),
        };

    /// <summary>Describes the value for people.</summary>
    public override string ToString() =>
        Kind == ScalarKind.Text ? $"\"{ScalarText.Format(this)}\"" : ScalarText.Format(this);

    private static int HashOf(UInt128 bits, long more) =>
        Model.Bytes.Hash(MemoryMarshal.AsBytes(new ReadOnlySpan<UInt128>(in bits)), more);

    /// <summary>Drops the zeros at the end, because 1.0 equals 1.00.</summary>
    private int HashOfDecimal()
    {
        Span<int> parts = stackalloc int[4];
        decimal.GetBits(Decimal, parts);
        UInt128 digits = new((uint)parts[2], ((ulong)(uint)parts[1] << 32) | (uint)parts[0]);
        int scale = Decimal.Scale;
        for (; scale > 0 && digits % 10 == 0; scale--)
        {
            digits /= 10;
        }

        return HashOf(digits, scale);
    }

    private static Scalar OfBytes(ScalarKind kind, ReadOnlyMemory<byte> utf8)
    {
        ArraySegment<byte> bytes = MemoryMarshal.TryGetArray(utf8, out ArraySegment<byte> own) ? own : utf8.ToArray();
        return new(kind, (ulong)bytes.Offset, (ulong)bytes.Count, bytes.Array ?? []);
    }
}
