using System.Text;
using System.Text.Unicode;

namespace Loom.Store.Model;

/// <summary>The values that one record has in one index, each as <c>KeyFormat</c> writes it.</summary>
internal sealed record IndexValues(string Index, IReadOnlyList<ReadOnlyMemory<byte>> Values);

/// <summary>
/// The values that one record has in its indexes, in their stored form. Each index has two <see cref="PackedParts"/>:
/// its id, and its values, which are packed parts themselves. Every member reads the list of every put, so it is read
/// in place. The default value is the empty list.
/// </summary>
internal readonly struct IndexList
{
    /// <summary>
    /// The maximum size of a list in bytes. It is limited because the list becomes part of a key, beside the id of its
    /// record.
    /// </summary>
    public const int MaxBytes = 60_000;

    private readonly ReadOnlyMemory<byte> bytes;

    private IndexList(ReadOnlyMemory<byte> bytes, int count)
    {
        this.bytes = bytes;
        Count = count;
    }

    /// <summary>The number of indexes for which this list has a record's values.</summary>
    public int Count { get; }

    /// <summary>
    /// Checks and wraps a stored list. It returns null if the bytes are no list, or name an index twice.
    /// </summary>
    public static IndexList? Read(ReadOnlyMemory<byte> bytes)
    {
        int count = 0;
        for (PackedParts parts = new(bytes); !parts.IsAtEnd; count++)
        {
            if (!parts.MoveNext() || !Utf8.IsValid(parts.Current.Span) || !parts.MoveNext())
            {
                return null;
            }

            PackedParts values = new(parts.Current);
            while (values.MoveNext())
            {
                // Only the framing of the values is checked.
            }

            if (!values.IsAtEnd)
            {
                return null;
            }
        }

        IndexList list = new(bytes, count);
        return list.NamesOneTwice() ? null : list;
    }

    /// <summary>Returns how many bytes a record's indexed values take in their stored form.</summary>
    public static long BytesOf(ReadOnlySpan<IndexValues> list)
    {
        long total = 0;
        foreach (IndexValues one in list)
        {
            total += (2L * PackedParts.LengthBytes) + Encoding.UTF8.GetByteCount(one.Index) + ValuesBytes(one);
        }

        return total;
    }

    /// <summary>
    /// Returns <paramref name="prefix"/>, followed by a record's indexed values in their stored form.
    /// </summary>
    public static byte[] Write(ReadOnlySpan<byte> prefix, ReadOnlySpan<IndexValues> list)
    {
        byte[] written = new byte[prefix.Length + BytesOf(list)];
        prefix.CopyTo(written);
        Span<byte> free = written.AsSpan(prefix.Length);
        foreach (IndexValues one in list)
        {
            PackedParts.AppendLength(ref free, Encoding.UTF8.GetByteCount(one.Index));
            free = free[Encoding.UTF8.GetBytes(one.Index, free)..];
            PackedParts.AppendLength(ref free, ValuesBytes(one));
            foreach (ReadOnlyMemory<byte> value in one.Values.Each())
            {
                PackedParts.Append(ref free, value.Span);
            }
        }

        return written;
    }

    /// <summary>Finds the values that the record has in one index, without copying them.</summary>
    /// <param name="index">The id of an index in UTF-8.</param>
    /// <param name="values">Its values as <see cref="PackedParts"/>. They are empty if the list does not name the
    /// index.</param>
    /// <returns>Whether the list names the index.</returns>
    public bool TryFind(ReadOnlySpan<byte> index, out ReadOnlyMemory<byte> values) =>
        TryFind(new PackedParts(bytes), index, out values);

    /// <summary>
    /// Returns the values that the record has in one index, or null if this list does not name that index.
    /// </summary>
    public IndexValues? Find(string index) =>
        TryFind(Encoding.UTF8.GetBytes(index), out ReadOnlyMemory<byte> values)
            ? new(index, new PackedParts(values).ToList())
            : null;

    private static bool TryFind(PackedParts parts, ReadOnlySpan<byte> index, out ReadOnlyMemory<byte> values)
    {
        while (parts.MoveNext())
        {
            bool isWanted = parts.Current.Span.SequenceEqual(index);
            _ = parts.MoveNext();
            if (isWanted)
            {
                values = parts.Current;
                return true;
            }
        }

        values = default;
        return false;
    }

    private static long ValuesBytes(IndexValues one)
    {
        long total = 0;
        foreach (ReadOnlyMemory<byte> value in one.Values.Each())
        {
            total += PackedParts.LengthBytes + value.Length;
        }

        return total;
    }

    /// <summary>
    /// Returns whether the list names an index twice. The list of a map is short, so it is searched. Only a long one is
    /// worth a hash set.
    /// </summary>
    private bool NamesOneTwice()
    {
        const int ShortList = 16;
        HashSet<string>? seen = Count > ShortList ? [] : null;
        for (PackedParts parts = new(bytes); parts.MoveNext(); )
        {
            ReadOnlyMemory<byte> index = parts.Current;
            _ = parts.MoveNext();
            bool isRepeated = seen is null
                ? TryFind(parts, index.Span, out _)
                : !seen.Add(Encoding.UTF8.GetString(index.Span));
            if (isRepeated)
            {
                return true;
            }
        }

        return false;
    }
}
