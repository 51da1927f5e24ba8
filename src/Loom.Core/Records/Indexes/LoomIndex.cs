using Loom.Core.Records;

namespace Loom;

/// <summary>
/// An index that <c>AddIndex</c> has declared. Queries never name it: Loom picks it where it makes one faster. The store
/// changes it together with each record, whichever caller writes or deletes that. Safe from any thread.
/// </summary>
public sealed class LoomIndex
{
    private readonly Writer writer;
    private readonly MapIndexes map;
    private readonly IndexLayout index;

    internal LoomIndex(Writer writer, MapIndexes map, IndexLayout index)
    {
        this.writer = writer;
        this.map = map;
        this.index = index;
    }

    /// <summary>
    /// Has the store build this index for the records that the map has, and waits for that, while others go on writing. It
    /// replaces a stored index of the same name. A map object starts a missing build by itself, so call this only to wait for
    /// the end of a build, or to drop the previous definition in a map that is not registered with <c>AddMap</c>.
    /// </summary>
    /// <remarks>
    /// It is safe to repeat. If code of the application takes part in a read, each call first checks all records for
    /// indexed values that it reads differently than they are stored. A build that has begun goes on when the call is cancelled or this process ends.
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
        writer.ThrowIfInTransaction();
        return new IndexRequest(writer.Store, map, index).RunAsync(cancellationToken);
    }
}
