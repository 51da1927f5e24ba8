using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;

namespace Loom.Store.Model;

/// <summary>Who writes a record, which decides what the store does about the indexes that the write has no values for.</summary>
internal enum IndexedWrite : byte
{
    /// <summary>It must have values for every index, or it is refused. A put without any values counts as this.</summary>
    Complete = 0,

    /// <summary>
    /// A version of the application that has declared the map in its host. It may be older or newer than others, so the
    /// record becomes pending in each index that it lacks. Only an enforced index refuses it.
    /// </summary>
    Declared = 1,

    /// <summary>An operator, who cannot run a selector. The record becomes pending in every index.</summary>
    Correction = 2,

    /// <summary>
    /// The record stays as it is, and only gets these entries. Uniqueness is not checked, because the record has these
    /// values already, and a query must find it.
    /// </summary>
    Reindex = 3,
}

/// <summary>The values that one record has in one index, each as <c>KeyFormat</c> writes it.</summary>
internal sealed record IndexValues(string Index, IReadOnlyList<ReadOnlyMemory<byte>> Values);

/// <summary>
/// What a put tells the store about the indexes of its record (<see cref="PutOperation.IndexedValues"/>). The store cannot
/// run a selector, so the writer brings the results along.
/// </summary>
/// <param name="Kind">Who writes.</param>
/// <param name="Indexes">One item for each index that the writer has, also if the record has no value in it.</param>
/// <param name="PendingSeen">
/// The writer has indexed all records that were pending at this revision, as far as it can read them. The store cannot
/// check uniqueness against a later one, and so refuses a new value while there is one.
/// </param>
internal sealed record IndexedValues(IndexedWrite Kind, IReadOnlyList<IndexValues> Indexes, long PendingSeen = 0)
{
    /// <summary>The list becomes part of a key, beside the key of its record.</summary>
    public const int MaxListBytes = 60_000;

    private const int HeaderBytes = 1 + sizeof(long);

    public static IndexedValues None { get; } = new(IndexedWrite.Complete, []);

    /// <summary>What an operator's put carries.</summary>
    public static ReadOnlyMemory<byte> Correction { get; } = new IndexedValues(IndexedWrite.Correction, []).Write();

    /// <summary>Returns null if the bytes are not such values. No bytes at all are <see cref="None"/>.</summary>
    public static IndexedValues? Read(ReadOnlyMemory<byte> bytes)
    {
        if (bytes.IsEmpty)
        {
            return None;
        }

        if (bytes.Length < HeaderBytes || bytes.Span[0] > (byte)IndexedWrite.Reindex)
        {
            return null;
        }

        long pendingSeen = BinaryPrimitives.ReadInt64BigEndian(bytes.Span[1..]);
        return ReadList(bytes[HeaderBytes..]) is { } list ? new((IndexedWrite)bytes.Span[0], list, pendingSeen) : null;
    }

    /// <summary>Returns null if the bytes are no list, or name an index twice.</summary>
    public static List<IndexValues>? ReadList(ReadOnlyMemory<byte> bytes)
    {
        List<IndexValues> list = [];
        while (!bytes.IsEmpty)
        {
            if (
                !TryTake(ref bytes, out ReadOnlyMemory<byte> index)
                || !TryTake(ref bytes, out ReadOnlyMemory<byte> rest)
            )
            {
                return null;
            }

            List<ReadOnlyMemory<byte>> values = new(1);
            while (TryTake(ref rest, out ReadOnlyMemory<byte> value))
            {
                values.Add(value);
            }

            list.Add(new(Encoding.UTF8.GetString(index.Span), values));
            if (!rest.IsEmpty || !Utf8.IsValid(index.Span))
            {
                return null;
            }
        }

        return NamesOneTwice(list) ? null : list;
    }

    /// <summary>The length of what <see cref="WriteList"/> returns.</summary>
    public static long ListBytes(IReadOnlyList<IndexValues> list)
    {
        long bytes = 0;
        foreach (IndexValues one in list.Each())
        {
            bytes += (2L * sizeof(ushort)) + Encoding.UTF8.GetByteCount(one.Index) + ValuesBytes(one);
        }

        return bytes;
    }

    /// <summary>For each index its id, and then all its values together. Each of these, and each value, follows its length in 16 bits.</summary>
    /// <param name="prefix">What the result begins with.</param>
    /// <param name="list">The values.</param>
    public static byte[] WriteList(ReadOnlySpan<byte> prefix, IReadOnlyList<IndexValues> list)
    {
        byte[] bytes = new byte[prefix.Length + ListBytes(list)];
        prefix.CopyTo(bytes);
        Span<byte> rest = bytes.AsSpan(prefix.Length);
        foreach (IndexValues one in list.Each())
        {
            AppendLength(ref rest, Encoding.UTF8.GetByteCount(one.Index));
            rest = rest[Encoding.UTF8.GetBytes(one.Index, rest)..];
            AppendLength(ref rest, ValuesBytes(one));
            foreach (ReadOnlyMemory<byte> value in one.Values.Each())
            {
                AppendLength(ref rest, value.Length);
                value.Span.CopyTo(rest);
                rest = rest[value.Length..];
            }
        }

        return bytes;
    }

    /// <summary>The item of a list for one index, or null if it has none.</summary>
    public static IndexValues? Find(IReadOnlyList<IndexValues> list, string index)
    {
        foreach (IndexValues one in list.Each())
        {
            if (one.Index == index)
            {
                return one;
            }
        }

        return null;
    }

    public byte[] Write()
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        header[0] = (byte)Kind;
        BinaryPrimitives.WriteInt64BigEndian(header[1..], PendingSeen);
        return WriteList(header, Indexes);
    }

    public IndexValues? Find(string index) => Find(Indexes, index);

    /// <summary>An honest list is short, and is searched. Only a long one is worth a table.</summary>
    private static bool NamesOneTwice(List<IndexValues> list)
    {
        const int ShortList = 16;
        if (list.Count > ShortList)
        {
            return list.DistinctBy(one => one.Index).Count() < list.Count;
        }

        foreach (IndexValues one in list)
        {
            if (!ReferenceEquals(Find(list, one.Index), one))
            {
                return true;
            }
        }

        return false;
    }

    private static long ValuesBytes(IndexValues one)
    {
        long bytes = 0;
        foreach (ReadOnlyMemory<byte> value in one.Values.Each())
        {
            bytes += sizeof(ushort) + value.Length;
        }

        return bytes;
    }

    private static void AppendLength(ref Span<byte> rest, long length)
    {
        BinaryPrimitives.WriteUInt16BigEndian(rest, checked((ushort)length));
        rest = rest[sizeof(ushort)..];
    }

    private static bool TryTake(ref ReadOnlyMemory<byte> bytes, out ReadOnlyMemory<byte> part)
    {
        part = default;
        if (
            !BinaryPrimitives.TryReadUInt16BigEndian(bytes.Span, out ushort length)
            || bytes.Length < sizeof(ushort) + length
        )
        {
            return false;
        }

        part = bytes.Slice(sizeof(ushort), length);
        bytes = bytes[(sizeof(ushort) + length)..];
        return true;
    }
}
