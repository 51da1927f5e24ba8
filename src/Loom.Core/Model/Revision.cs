using System.Text.Json.Serialization;

namespace Loom;

/// <summary>
/// Number of a committed write transaction, etcd's main revision: an empty store is at 1, each transaction that changes
/// something adds one.
/// </summary>
/// <param name="Number">The revision; 0 means "the newest" in queries.</param>
public readonly record struct Revision(long Number) : IComparable<Revision>, IFormattable
{
    /// <summary>The revision after this one.</summary>
    [JsonIgnore]
    public Revision Next => new(Number + 1);

    /// <inheritdoc/>
    public int CompareTo(Revision other) => Number.CompareTo(other.Number);

    /// <summary>Order by number.</summary>
    public static bool operator <(Revision left, Revision right) => left.Number < right.Number;

    /// <summary>Order by number.</summary>
    public static bool operator >(Revision left, Revision right) => left.Number > right.Number;

    /// <summary>Order by number.</summary>
    public static bool operator <=(Revision left, Revision right) => left.Number <= right.Number;

    /// <summary>Order by number.</summary>
    public static bool operator >=(Revision left, Revision right) => left.Number >= right.Number;

    /// <summary>The number.</summary>
    public override string ToString() => Number.ToString(System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>The number in a format of <see cref="long"/>, such as <c>N0</c>.</summary>
    public string ToString(string? format, IFormatProvider? formatProvider) =>
        string.IsNullOrEmpty(format) ? ToString() : Number.ToString(format, formatProvider);
}
