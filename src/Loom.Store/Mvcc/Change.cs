namespace Loom.Store.Mvcc;

/// <summary>One new version of one key.</summary>
internal readonly record struct Change(
    RecordKey At,
    bool IsTombstone,
    ReadOnlyMemory<byte> Key,
    ReadOnlyMemory<byte> Value,
    long Create,
    long Version,
    long Lease
)
{
    /// <summary>The indexed values of the version (<see cref="TailValue"/>), or none.</summary>
    public byte[]? Tail { get; init; }

    public KeyValue ToPair() =>
        new(Key, Value, new Revision(Create), new Revision(At.Main), Version, new LeaseId(Lease));

    /// <summary>
    /// Returns this version as the index will know it. Its record is not written yet, so its mark has a size but no
    /// hash.
    /// </summary>
    public KeyHead ToHead() =>
        new(At, IsTombstone, Create, Version, new RecordMark(0, RecordCodec.Size(this), Lease != 0));
}
