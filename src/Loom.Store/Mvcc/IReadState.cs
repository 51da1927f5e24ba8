using Loom.Store.Rules;

namespace Loom.Store.Mvcc;

/// <summary>
/// A consistent state to read: a published one (<see cref="ReadView"/>), or the one that an entry is building
/// (<see cref="StagedView"/>).
/// </summary>
internal interface IReadState
{
    /// <summary>The current revision, which goes into the header of a response.</summary>
    long Revision { get; }

    /// <summary>The compacted revision, or -1 if the state was never compacted.</summary>
    long CompactRevision { get; }

    /// <summary>
    /// The meter that this view charges, or null if its work has no limit. A rule charges it too, for work that does
    /// not pass through the view.
    /// </summary>
    WorkMeter? Meter { get; }

    /// <summary>The secondary indexes. A published catalog may be newer than <see cref="Revision"/>, but never older.</summary>
    Catalog Catalog { get; }

    /// <summary>
    /// Finds the newest version of a live key. It reads the record only if the index does not know the version's
    /// numbers.
    /// </summary>
    bool TryGetHead(ReadOnlyMemory<byte> key, out KeyHead head);

    /// <summary>
    /// Returns a key with its value at a revision, or null if it does not exist then. A revision of 0 or less means the
    /// newest.
    /// </summary>
    KeyValue? Find(ReadOnlyMemory<byte> key, long revision);

    /// <summary>
    /// Walks the live keys of a range at a revision, ascending or descending, and reads no record. A revision of 0 or
    /// less means the newest. The visitor gets what the index knows of each key (<see cref="KeyHead.IsKnown"/>).
    /// </summary>
    /// <remarks>
    /// The visitor must not wait or read from a disk. It should collect a page of positions, whose pairs
    /// <see cref="Read"/> then fetches.
    /// </remarks>
    void Visit<TVisitor>(KeyRange range, long revision, ref TVisitor visitor, bool isDescending = false)
        where TVisitor : struct, IKeyVisitor;

    /// <summary>
    /// Gets the lease of a key from a walk of the newest state, or 0 if it has none. Returns false if only the record
    /// can tell.
    /// </summary>
    bool TryGetLease(ReadOnlySpan<byte> key, in KeyHead head, out long lease);

    /// <summary>
    /// Adds the pairs at the positions that a walk has found. The caller must bound their total size.
    /// </summary>
    void Read(ReadOnlySpan<RecordKey> places, List<KeyValue> pairs);

    /// <summary>
    /// Returns how many keys of a range are live at a revision. A revision of 0 or less means the newest.
    /// </summary>
    long Count(KeyRange range, long revision);

    /// <summary>
    /// Returns whether a range has a live key whose mod revision is above <paramref name="seen"/>. It skips the parts
    /// of the range that have not changed since.
    /// </summary>
    bool HasKeyNewerThan(KeyRange range, long seen);

    /// <summary>
    /// Finds the records of the keys that <see cref="HasKeyNewerThan"/> looks for, and returns false if they are more than
    /// <paramref name="limit"/>. It is for conditions, which run before any change is staged.
    /// </summary>
    bool TryFindNewer(KeyRange range, long seen, int limit, List<RecordKey> found);

    /// <summary>
    /// Charges bytes to the memory limit of the response, which holds them until it is sent. It is called before they
    /// are read, if their size is known.
    /// </summary>
    void Hold(long bytes);

    /// <summary>
    /// Charges <paramref name="bytesOfEach"/> for each key of a range, before the keys are collected. It counts up to
    /// <paramref name="limit"/> keys, or all if that is 0 or less.
    /// </summary>
    void Hold(KeyRange range, long revision, long limit, long bytesOfEach);
}
