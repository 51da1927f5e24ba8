using System.Buffers.Binary;

namespace Loom.Store.Model;

/// <summary>
/// The kind of writer of a record. It decides what the store does about the indexes for which the write has no values.
/// </summary>
internal enum IndexedWrite : byte
{
    /// <summary>
    /// The write must have values for every index, or it is refused. A put without any values counts as this kind.
    /// </summary>
    Complete = 0,

    /// <summary>
    /// The writer is a version of the application that has declared the map in its host. It may be older or newer than
    /// other versions, so the record becomes pending in each index that the writer lacks. Only an enforced index
    /// refuses the write.
    /// </summary>
    Declared = 1,

    /// <summary>
    /// The writer is an operator, who cannot run a selector. The record becomes pending in every index.
    /// </summary>
    Correction = 2,

    /// <summary>
    /// The record stays as it is, and only gets these entries. Uniqueness is not checked, because the record has these
    /// values already, and a query must find it.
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

    /// <summary>The meaning of a put that carries no indexed values.</summary>
    public static IndexedValues None => new(IndexedWrite.Complete, default, 0);

    /// <summary>The bytes that an operator's put carries.</summary>
    public static ReadOnlyMemory<byte> Correction { get; } = Write(IndexedWrite.Correction, []);

    /// <summary>
    /// Parses the bytes that a put carries. It returns null if they are malformed, and <see cref="None"/> if they are
    /// empty.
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

    /// <summary>Returns the bytes that a put carries.</summary>
    public static byte[] Write(IndexedWrite kind, ReadOnlySpan<IndexValues> indexes, long pendingSeen = 0)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        header[0] = (byte)kind;
        BinaryPrimitives.WriteInt64BigEndian(header[1..], pendingSeen);
        return IndexList.Write(header, indexes);
    }
}
