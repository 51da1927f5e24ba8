namespace Loom.Store.Mvcc;

/// <summary>
/// The state that a record store serves. The store asks it before it discards any record. Any thread may call it.
/// </summary>
internal interface IRecordOwner
{
    /// <summary>The bytes that the state's records take in the store.</summary>
    long NeededBytes { get; }

    /// <summary>The revision of the last compaction whose dropped versions have all left the index.</summary>
    long TrimmedRevision { get; }

    /// <summary>
    /// Returns whether the state, or a reader of it, may still ask for the record of this version of a key.
    /// </summary>
    bool Needs(ReadOnlySpan<byte> key, RecordKey at);

    /// <summary>Returns whether this version is the key's current value.</summary>
    bool IsNewest(ReadOnlySpan<byte> key, RecordKey at);

    /// <summary>
    /// Returns the keys of those of the records that are still needed, by a walk over the whole index. A record that is
    /// not published yet gets an empty key.
    /// </summary>
    SortedDictionary<RecordKey, byte[]> KeysOf(SortedSet<RecordKey> records);

    /// <summary>
    /// Runs a step between two batches, under the applier's lock, so that it may append records. The step must take
    /// only a fraction of a millisecond.
    /// </summary>
    void BetweenBatches(Action step);
}
