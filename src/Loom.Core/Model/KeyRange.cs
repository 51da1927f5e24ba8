using Loom.Core.Model;

namespace Loom;

/// <summary>
/// One key, or all keys from a start up to an end, in the order of their bytes. Make one with
/// <see cref="Prefix(string)"/>, <see cref="Single(string)"/> or <c>new KeyRange("a", "c")</c>.
/// </summary>
public readonly record struct KeyRange
{
    /// <summary>Creates a range in etcd's encoding, which <see cref="End"/> describes.</summary>
    public KeyRange(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end)
    {
        Start = start;
        End = end;
    }

    /// <summary>
    /// Creates the range of all keys from <paramref name="start"/> up to, but not including, <paramref name="end"/>.
    /// </summary>
    /// <param name="start">The first key. An empty text stands for the beginning of the store.</param>
    /// <param name="end">The key at which the range ends. So <c>new KeyRange("a", "c")</c> has "a" and "bz", and not
    /// "c".</param>
    /// <exception cref="ArgumentException">The end is empty. For a range without an end, call
    /// <see cref="From(string)"/>.</exception>
    public KeyRange(string start, string end)
    {
        ArgumentNullException.ThrowIfNull(start);
        ArgumentException.ThrowIfNullOrEmpty(end);
        Start = start.Length == 0 ? Zero : Bytes.Strict.GetBytes(start);
        End = Bytes.Strict.GetBytes(end);
    }

    /// <summary>The first key of the range. It must not be empty.</summary>
    public ReadOnlyMemory<byte> Start { get; init; }

    /// <summary>
    /// The key at which the range ends, itself not included. As in etcd, an empty end stands for the one key
    /// <see cref="Start"/>, and a single zero byte for no end at all. Any other end that is not after the start gives
    /// an empty range.
    /// </summary>
    public ReadOnlyMemory<byte> End { get; init; }

    private static readonly byte[] Zero = [0];

    /// <summary>The range of all keys.</summary>
    public static KeyRange All => new(Zero, Zero);

    /// <summary>Returns the range that has only this key.</summary>
    public static KeyRange Single(ReadOnlyMemory<byte> key) => new(key, default);

    /// <summary>Returns the range that has only this key, in UTF-8.</summary>
    public static KeyRange Single(string key) => Single(Bytes.Strict.GetBytes(key));

    /// <summary>Returns the range of all keys from <paramref name="start"/> on, itself included.</summary>
    public static KeyRange From(string start) => From(Bytes.Strict.GetBytes(start));

    /// <summary>Returns the range of all keys from <paramref name="start"/> on, itself included.</summary>
    public static KeyRange From(ReadOnlyMemory<byte> start) => new(start, Zero);

    /// <summary>
    /// Returns the range of all keys that start with <paramref name="prefix"/>. An empty prefix selects all keys.
    /// </summary>
    public static KeyRange Prefix(ReadOnlyMemory<byte> prefix)
    {
        if (prefix.IsEmpty)
        {
            return All;
        }

        for (int i = prefix.Length - 1; i >= 0; i--)
        {
            if (prefix.Span[i] != 0xFF)
            {
                byte[] end = prefix[..(i + 1)].ToArray();
                end[i]++;
                return new(prefix, end);
            }
        }

        return From(prefix);
    }

    /// <summary>Returns the range of all keys that start with <paramref name="prefix"/> in UTF-8.</summary>
    public static KeyRange Prefix(string prefix) => Prefix(Bytes.Strict.GetBytes(prefix));

    /// <summary>Whether the range is a single key.</summary>
    public bool IsSingle => End.IsEmpty;

    /// <summary>
    /// Returns whether both ranges have the same start and end, compared by the content of their bytes.
    /// </summary>
    public bool Equals(KeyRange other) =>
        Start.Span.SequenceEqual(other.Start.Span) && End.Span.SequenceEqual(other.End.Span);

    /// <inheritdoc/>
    public override int GetHashCode() => Bytes.Hash(Start, Bytes.Hash(End, 0));
}
