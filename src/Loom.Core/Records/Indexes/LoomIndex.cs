using Loom.Core.Records;

namespace Loom;

/// <summary>
/// The records of a map in the order of something in their values. Records with the same indexed value are in the order
/// of their keys. The store changes the index together with each record, whichever caller writes or deletes it. Safe
/// from any thread.
/// </summary>
/// <typeparam name="TBy">The indexed value: any type that can be a key, and also decimal, double, float, TimeSpan or
/// TimeOnly. Parts of a tuple may be null.</typeparam>
/// <typeparam name="TKey">The key of the map.</typeparam>
/// <typeparam name="TValue">The value of the map.</typeparam>
public sealed class LoomIndex<TBy, TKey, TValue> : LoomOrderedSet<TBy, TKey, TValue>
{
    internal LoomIndex(Selection<TKey, TValue> source, KeyFormat format)
        : base(source, format) { }

    /// <summary>
    /// Has the store build this index for the records that the map has, and waits for that, while others go on writing. It
    /// replaces a stored index of the same name. A map that is registered with <c>AddMap</c> does this by itself. For any
    /// other, call it once after you have added or changed an index.
    /// </summary>
    /// <remarks>
    /// It is safe to repeat. Each call first reads all records, to check that this application reads the indexed values
    /// as they are stored. A build that has begun goes on when the call is cancelled or this process ends.
    /// </remarks>
    /// <returns>How many records the map had when the build began. That is 0 if the index was built before.</returns>
    /// <exception cref="UniqueViolationException">
    /// The index is unique, and stored records share values. The exception lists all of them. The index is built all
    /// the same: queries find them all, and no further record can take such a value.
    /// </exception>
    /// <exception cref="LoomException">
    /// IndexNotBuilt, if a record does not store its indexed value, the store is full, or the index was dropped
    /// meanwhile. Correct what the message names, and call again.
    /// </exception>
    public Task<long> RebuildAsync(CancellationToken cancellationToken = default)
    {
        Source.Writer.ThrowIfInTransaction();
        return new IndexRequest(Source.Writer.Store, Source.Map.Indexes, Source.Index!).RunAsync(cancellationToken);
    }
}
