using Loom.Store.Records;

namespace Loom;

/// <summary>
/// The records of a map in the order of something in their values. Records with the same indexed value are in the order
/// of their keys. Each write of the map changes the index in the same transaction. Safe from any thread.
/// </summary>
/// <typeparam name="TBy">The indexed value: any type that can be a key, DateTime or decimal. Parts of a tuple may be null.</typeparam>
/// <typeparam name="TKey">The key of the map.</typeparam>
/// <typeparam name="TValue">The value of the map.</typeparam>
public sealed class LoomIndex<TBy, TKey, TValue> : LoomOrderedSet<TBy, TKey, TValue>
{
    private readonly Writer writer;

    internal LoomIndex(Selection<TKey, TValue> source, KeyFormat format, Writer writer)
        : base(source, format) => this.writer = writer;

    /// <summary>
    /// Stores the definition of the index, deletes stale entries and adds missing ones, while others go on writing.
    /// Call it once after you have added the index to a map that has records, when every writer has the index. From its
    /// start on, other writers fail with OutdatedMap. It is safe to repeat.
    /// </summary>
    /// <returns>The number of entries that it deleted or wrote.</returns>
    /// <exception cref="LoomException">
    /// UniqueViolation: two records have the same value. UnreadableRecord. Mend the record that the message names, and
    /// call again. The definition and the entries that were written until then stay. OutdatedMap: this object lacks a
    /// stored index or the version of a record. IndexNotBuilt: the index was dropped meanwhile.
    /// </exception>
    public Task<long> RebuildAsync(CancellationToken cancellationToken = default) =>
        new IndexRepair<TKey, TValue>(Source.Map, Source.Index!, writer).RunAsync(cancellationToken);
}
