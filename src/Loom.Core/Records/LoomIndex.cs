using Loom.Store.Records;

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
    /// Builds this index for the records that the map has, or corrects it, while others go on writing. It replaces a
    /// stored index of the same name. A map that is registered with <c>AddMap</c> does this by itself. For any other,
    /// call it once after you have added or changed an index. It is safe to repeat, and reads all records each time.
    /// </summary>
    /// <returns>How many records it had to index. That is 0 if the index was right.</returns>
    /// <exception cref="UniqueViolationException">
    /// The index is unique, and stored records share values. The exception lists all of them. The index is built all
    /// the same: queries find them all, and no further record can take such a value.
    /// </exception>
    /// <exception cref="LoomException">
    /// UnreadableRecord, if a record cannot be read. IndexNotBuilt, if a record does not store its indexed value, or
    /// the index was dropped meanwhile. Correct what the message names, and call again.
    /// </exception>
    public async Task<long> RebuildAsync(CancellationToken cancellationToken = default)
    {
        ILoomStore store = Source.Writer.Store;
        IndexLayout index = Source.Index!;
        Source.Writer.ThrowIfInTransaction();
        IndexDefinitions definitions = new(store, Source.Map.Indexes);
        IndexBuilder builder = new(store, Source.Map.Indexes, index);
        await definitions.DefineAsync(index, cancellationToken).ConfigureAwait(false);
        long indexed = await builder.BuildAsync(cancellationToken).ConfigureAwait(false);

        // In a host, the previous definition of the index stays while older processes use it.
        if (!Source.Map.Indexes.IsDeclared)
        {
            await definitions
                .DropAsync(stored => stored.Name == index.Name && stored.Id != index.Id, cancellationToken)
                .ConfigureAwait(false);
        }

        return
            index.Definition.IsUnique
            && await builder.FindDuplicatesAsync(cancellationToken).ConfigureAwait(false) is { } duplicates
            ? throw duplicates
            : indexed;
    }
}
