using System.Text.Json.Serialization;

namespace Loom;

/// <summary>
/// The position of a write in the history of the store. An empty store is at revision 1, and each transaction that
/// changes something adds one. All members agree on it.
/// </summary>
public readonly record struct Revision : IComparable<Revision>, IFormattable
{
    /// <summary>Wraps the number of a revision, for example one that came back as an ETag.</summary>
    public Revision(long number) => Number = number;

    /// <summary>The revision as a number. Where a query takes a revision, 0 stands for the newest.</summary>
    public long Number { get; init; }

    /// <summary>The revision after this one.</summary>
    [JsonIgnore]
    public Revision Next => new(Number + 1);

    /// <inheritdoc/>
    public int CompareTo(Revision other) => Number.CompareTo(other.Number);

    /// <summary>Returns whether the left revision is older than the right one.</summary>
    public static bool operator <(Revision left, Revision right) => left.Number < right.Number;

    /// <summary>Returns whether the left revision is newer than the right one.</summary>
    public static bool operator >(Revision left, Revision right) => left.Number > right.Number;

    /// <summary>Returns whether the left revision is older than the right one, or the same.</summary>
    public static bool operator <=(Revision left, Revision right) => left.Number <= right.Number;

    /// <summary>Returns whether the left revision is newer than the right one, or the same.</summary>
    public static bool operator >=(Revision left, Revision right) => left.Number >= right.Number;

    /// <summary>Returns the revision's number as decimal text.</summary>
    public override string ToString() => Number.ToString(System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>Formats the revision's number with a format of <see cref="long"/>, such as <c>N0</c>.</summary>
    public string ToString(string? format, IFormatProvider? formatProvider) =>
        string.IsNullOrEmpty(format) ? ToString() : Number.ToString(format, formatProvider);
}
