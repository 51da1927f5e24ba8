using System.Globalization;

namespace Loom;

/// <summary>
/// Identifies a lease (<see cref="ILoomStore.Leases"/>). It is a type of its own, so that a number of seconds or a
/// revision cannot be passed where a lease is meant.
/// </summary>
public readonly record struct LeaseId : IFormattable
{
    /// <summary>Wraps the number of a lease, for example one that an etcd client has granted.</summary>
    public LeaseId(long number) => Number = number;

    /// <summary>No lease: the key stays until it is deleted. This is the default value of the type.</summary>
    public static LeaseId None => default;

    /// <summary>The id as etcd's API has it. It is 0 for <see cref="None"/>.</summary>
    public long Number { get; init; }

    /// <summary>Returns the id as 16 hexadecimal digits, which is how <c>loom lease</c> and etcdctl take it.</summary>
    public override string ToString() => Number.ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>
    /// Formats <see cref="Number"/> with a format of <see cref="long"/>. Without one, it is hexadecimal.
    /// </summary>
    public string ToString(string? format, IFormatProvider? formatProvider) =>
        string.IsNullOrEmpty(format) ? ToString() : Number.ToString(format, formatProvider);
}
