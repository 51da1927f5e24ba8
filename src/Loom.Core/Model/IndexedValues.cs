using System.Buffers.Binary;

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
internal readonly record struct IndexedValues(IndexedWrite Kind, IndexList Indexes, long PendingSeen)
{
    private const int HeaderBytes = 1 + sizeof(long);

    /// <summary>What a put without any values stands for.</summary>
    public static IndexedValues None => new(IndexedWrite.Complete, default, 0);

    /// <summary>What an operator's put carries.</summary>
    public static ReadOnlyMemory<byte> Correction { get; } = Write(IndexedWrite.Correction, []);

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
        return IndexList.Read(bytes[HeaderBytes..]) is { } list
            ? new((IndexedWrite)bytes.Span[0], list, pendingSeen)
            : null;
    }

    /// <summary>Returns the bytes that a put carries.</summary>
    public static byte[] Write(IndexedWrite kind, ReadOnlySpan<IndexValues> indexes, long pendingSeen = 0)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        header[0] = (byte)kind;
        BinaryPrimitives.WriteInt64BigEndian(header[1..], pendingSeen);
        return IndexList.Write(header, indexes);
    }
}
