namespace Loom.Store.Model;

/// <summary>What the list of indexes in a put means.</summary>
internal enum IndexedWrite : byte
{
    /// <summary>
    /// The list names the indexes on which the writer relies, without values. The put is refused if one of them is not
    /// defined, or if it takes a new value in a unique one that is not built yet.
    /// </summary>
    Requires = 0,

    /// <summary>
    /// The put leaves the record as it is, and only writes the listed entries, for a build. Uniqueness is not checked,
    /// because the record has these values already, and a query must find it.
    /// </summary>
    Reindex = 1,
}

/// <summary>
/// What a put tells the store about the indexes of its record (<see cref="PutOperation.IndexedValues"/>). The default
/// value requires no index. The store keeps all indexes of the map in any case.
/// </summary>
internal readonly record struct IndexedValues(IndexedWrite Kind, IndexList Indexes)
{
    /// <summary>Parses what a put carries. It returns null if the bytes are empty or malformed.</summary>
    public static IndexedValues? Read(ReadOnlyMemory<byte> bytes) =>
        bytes.Span is [<= (byte)IndexedWrite.Reindex and byte kind, ..] && IndexList.Read(bytes[1..]) is { } list
            ? new((IndexedWrite)kind, list)
            : null;

    /// <summary>Encodes the bytes for <see cref="PutOperation.IndexedValues"/>.</summary>
    public static byte[] Write(IndexedWrite kind, ReadOnlySpan<IndexValues> indexes) =>
        IndexList.Write([(byte)kind], indexes);
}
