using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>Identity of one life of one data directory. Zero is no member.</summary>
/// <param name="Value">Nonzero for every real member; shown in hexadecimal, as etcd does.</param>
public readonly record struct MemberId(ulong Value) : IComparable<MemberId>, IFormattable
{
    /// <summary>No member.</summary>
    public static readonly MemberId None;

    /// <summary>True for <see cref="None"/>.</summary>
    [JsonIgnore]
    public bool IsNone => Value == 0;

    /// <inheritdoc/>
    public int CompareTo(MemberId other) => Value.CompareTo(other.Value);

    /// <summary>Sixteen or fewer hexadecimal digits, as etcd prints member ids.</summary>
    public override string ToString() => Value.ToString("x", System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>The value in a format of <see cref="ulong"/>, such as <c>x16</c> or <c>d</c>. Default: hexadecimal.</summary>
    public string ToString(string? format, IFormatProvider? formatProvider) =>
        string.IsNullOrEmpty(format) ? ToString() : Value.ToString(format, formatProvider);

    /// <summary>Order by value.</summary>
    public static bool operator <(MemberId left, MemberId right) => left.Value < right.Value;

    /// <summary>Order by value.</summary>
    public static bool operator >(MemberId left, MemberId right) => left.Value > right.Value;

    /// <summary>Order by value.</summary>
    public static bool operator <=(MemberId left, MemberId right) => left.Value <= right.Value;

    /// <summary>Order by value.</summary>
    public static bool operator >=(MemberId left, MemberId right) => left.Value >= right.Value;
}
