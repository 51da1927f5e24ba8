using System.Buffers.Binary;

namespace Loom.Store.Model;

/// <summary>
/// The kind of writer of a record. It decides what the store does about the indexes for which the write has no values.
/// </summary>
internal enum IndexedWrite : byte
{
    /// <summary>
    /// The put of a record must bring its values for every index of the map, or it is refused. A put without any
    /// indexed values counts as this kind.
    /// </summary>
    Complete = 0,

    /// <summary>
    /// The writer is a version of the application that has declared the map in its host. It may be older or newer than
    /// other versions, so in each index that the writer lacks, the record is marked to be indexed later. Only an
    /// enforced index refuses the write.
    /// </summary>
    Declared = 1,

    /// <summary>
    /// The writer is an operator, who cannot compute the record's indexed values. In every index, the record is marked
    /// to be indexed later.
    /// </summary>
    Correction = 2,

    /// <summary>
    /// The put leaves the record as it is, and only writes its index entries. Uniqueness is not checked, because the
    /// record has these values already, and a query must find it.
    /// </summary>
    Reindex = 3,
}

/// <summary>
/// What a put tells the store about the indexes of its record (<see cref="PutOperation.IndexedValues"/>). The store
/// cannot run a selector, so the writer brings the results along.
/// </summary>
/// <param name="Kind">The kind of writer.</param>
/// <param name="Indexes">One item for each index that the writer has, also if the record has no value in it.</param>
/// <param name="PendingSeen">A revision at which the writer has indexed all pending records, as far as it can read
/// them. The store cannot check uniqueness against a record that became pending later, and so refuses a new unique
/// value while there is such a record.</param>
internal readonly record struct IndexedValues(IndexedWrite Kind, IndexList Indexes, long PendingSeen)
{
    private const int HeaderBytes = 1 + sizeof(long);

    /// <summary>What a put without any indexed values stands for: a complete write that names no index.</summary>
    public static IndexedValues None => new(IndexedWrite.Complete, default, 0);

    /// <summary>
    /// The encoded indexed values for an operator's put. They name no index, and ask the store to mark the record to be
    /// indexed later.
    /// </summary>
    public static ReadOnlyMemory<byte> Correction { get; } = Write(IndexedWrite.Correction, []);

    /// <summary>
    /// Parses the indexed values that a put carries for its record. It returns null if the bytes are malformed, and
    /// <see cref="None"/> if they are empty.
    /// </summary>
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

    /// <summary>
    /// Encodes a record's indexed values as the bytes that its put carries in <see cref="PutOperation.IndexedValues"/>.
    /// </summary>
    public static byte[] Write(IndexedWrite kind, ReadOnlySpan<IndexValues> indexes, long pendingSeen = 0)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        header[0] = (byte)kind;
        BinaryPrimitives.WriteInt64BigEndian(header[1..], pendingSeen);
        return IndexList.Write(header, indexes);
    }
}
