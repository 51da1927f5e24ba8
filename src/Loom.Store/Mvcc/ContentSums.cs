namespace Loom.Store.Mvcc;

/// <summary>
/// The hash, count and size of a set of records. They are sums, so the order of the records does not matter.
/// </summary>
/// <param name="Hash">The content hash, which is the 128-bit sum of the records' 64-bit hashes (rule S5).</param>
/// <param name="Records">The number of records.</param>
/// <param name="Bytes">The size of the records, without what the record store adds to each.</param>
internal readonly record struct ContentSums(UInt128 Hash, long Records, long Bytes)
{
    public ContentSums With(in RecordMark mark) => new(unchecked(Hash + mark.Hash), Records + 1, Bytes + mark.Bytes);

    public ContentSums Without(in RecordMark mark) => new(unchecked(Hash - mark.Hash), Records - 1, Bytes - mark.Bytes);

    public ContentSums Without(in ContentSums other) =>
        new(unchecked(Hash - other.Hash), Records - other.Records, Bytes - other.Bytes);
}
