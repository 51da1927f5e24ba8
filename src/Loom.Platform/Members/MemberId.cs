using System.Text.Json.Serialization;

namespace Loom.Administration;

/// <summary>
/// Identifies a member of a cluster. A member that loses its data directory keeps its name, but rejoins with a new id.
/// </summary>
public readonly record struct MemberId : IComparable<MemberId>, IFormattable
{
    /// <summary>The id that names no member. It is the default value.</summary>
    public static readonly MemberId None;

    /// <summary>
    /// Creates the id with this number, for example from the digits that <c>loom member list</c> prints.
    /// </summary>
    [JsonConstructor]
    public MemberId(ulong value) => Value = value;

    /// <summary>The id as a number. It is 0 only for <see cref="None"/>.</summary>
    public ulong Value { get; }

    /// <summary>Whether this is <see cref="None"/>, which names no member.</summary>
    [JsonIgnore]
    public bool IsNone => Value == 0;

    /// <inheritdoc/>
    public int CompareTo(MemberId other) => Value.CompareTo(other.Value);

    /// <summary>Returns the id as up to sixteen hexadecimal digits, as etcd prints member ids.</summary>
    public override string ToString() => Value.ToString("x", System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>
    /// Returns the id in a format of <see cref="ulong"/>, such as <c>x16</c> or <c>d</c>. Without a format, it is
    /// hexadecimal.
    /// </summary>
    public string ToString(string? format, IFormatProvider? formatProvider) =>
        string.IsNullOrEmpty(format) ? ToString() : Value.ToString(format, formatProvider);

    /// <summary>Compares two ids by their numbers.</summary>
    public static bool operator <(MemberId left, MemberId right) => left.Value < right.Value;

    /// <summary>Compares two ids by their numbers.</summary>
    public static bool operator >(MemberId left, MemberId right) => left.Value > right.Value;

    /// <summary>Compares two ids by their numbers.</summary>
    public static bool operator <=(MemberId left, MemberId right) => left.Value <= right.Value;

    /// <summary>Compares two ids by their numbers.</summary>
    public static bool operator >=(MemberId left, MemberId right) => left.Value >= right.Value;
}
