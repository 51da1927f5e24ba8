using Loom.Store.Model;

namespace Loom.Store.Mvcc;

/// <summary>
/// The position of a record, under which the record store keeps it (rule S1). Main is the revision, and Sub counts the
/// changes within that revision from 0.
/// </summary>
internal readonly record struct RecordKey(long Main, int Sub) : IComparable<RecordKey>
{
    /// <summary>A position below that of every record.</summary>
    public static readonly RecordKey BeforeAll = new(-1, 0);

    public int CompareTo(RecordKey other) => Main != other.Main ? Main.CompareTo(other.Main) : Sub.CompareTo(other.Sub);
}

/// <summary>Reads records by their revision.</summary>
internal interface IRecordReads
{
    /// <summary>
    /// Reads one record into an array that may be shared, so the caller must not change it. It is synchronous, and a
    /// record that is not in memory costs a disk read.
    /// </summary>
    /// <remarks>
    /// If a record that the index refers to is not found, that is damage, but only the caller can know. A removed
    /// record may still be found. For a damaged record without a good copy, the result is its <see cref="RecordStub"/>.
    /// </remarks>
    bool TryRead(RecordKey key, out ReadOnlyMemory<byte> record);

    /// <summary>Reads one record, and may copy it into <paramref name="buffer"/> if it fits.</summary>
    bool TryRead(RecordKey key, byte[] buffer, out ReadOnlyMemory<byte> record) => TryRead(key, out record);

    /// <summary>Reads many records with pipelined I/O. The result for a record that does not exist is empty.</summary>
    void ReadMany(ReadOnlySpan<RecordKey> keys, Span<ReadOnlyMemory<byte>> results)
    {
        for (int i = 0; i < keys.Length; i++)
        {
            results[i] = TryRead(keys[i], out ReadOnlyMemory<byte> record) ? record : default;
        }
    }

    /// <summary>Reads records one after another, for a reader that looks at each and keeps few.</summary>
    /// <param name="keys">The records.</param>
    /// <param name="buffer">May hold each record in its turn.</param>
    /// <param name="take">Gets the number of a key and its record, which is empty if it does not exist, and is valid only
    /// during the call. It returns whether to go on.</param>
    /// <returns>False if <paramref name="take"/> has ended the reading.</returns>
    bool ReadEach(ReadOnlySpan<RecordKey> keys, byte[] buffer, Func<int, ReadOnlyMemory<byte>, bool> take)
    {
        for (int i = 0; i < keys.Length; i++)
        {
            if (!take(i, TryRead(keys[i], buffer, out ReadOnlyMemory<byte> record) ? record : default))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Reads one record for a reader that goes through many in disk order. <paramref name="place"/> is where
    /// <see cref="IRecordStore.PlaceOf"/> said that it lies, and the record is also found if it has moved since.
    /// </summary>
    /// <returns>The record, or empty if it does not exist. It may lie in <paramref name="window"/>, and is then valid
    /// until the next call.</returns>
    ReadOnlyMemory<byte> Read(RecordKey key, long place, RecordWindow window) =>
        TryRead(key, out ReadOnlyMemory<byte> record) ? record : default;
}

/// <summary>
/// The append-only store of records, each of which is one version of a key, stored under its revision. In production it
/// is FASTER (see the folder Storage), and in the simulator a dictionary.
/// </summary>
/// <remarks>
/// <list type="bullet">
/// <item>Each record is written once, by the applier. Any thread may read.</item>
/// <item>Only the newest checkpoint survives a crash.</item>
/// <item>Each record has a checksum that is seeded with its position, and every read verifies it. Damage is repaired,
/// and never served.</item>
/// <item>The store is disposed of after the applier has ended. Reads may still be under way then, and later ones find
/// it closed.</item>
/// </list>
/// </remarks>
internal interface IRecordStore : IRecordReads, IDisposable
{
    /// <summary>The damage that the store has repaired, and the damage that it cannot repair (rule S9).</summary>
    DamageReport Damage => DamageReport.None;

    /// <summary>Appends a record. Reads see it at once. The writer publishes the revision afterwards.</summary>
    void Append(RecordKey key, ReadOnlySpan<byte> record);

    /// <summary>
    /// Reserves disk space, so that the next appends cannot find the disk full (rule S6). The writer's thread calls it.
    /// A store in memory always has space, which is the default.
    /// </summary>
    /// <param name="bytes">The total size of the records, including what the store adds to each.</param>
    /// <param name="largest">The size of the largest record.</param>
    /// <param name="obstacle">The reason why there is no space, or null.</param>
    /// <returns>False if there is no space, and then nothing may be appended.</returns>
    bool TryReserve(long bytes, long largest, out string? obstacle)
    {
        obstacle = null;
        return true;
    }

    /// <summary>
    /// Returns where a record lies in the store now, which is never negative. Reading is fastest in the order of these
    /// places.
    /// </summary>
    long PlaceOf(RecordKey key) => key.Main;

    /// <summary>The bytes that the store holds in memory and on disk together, for the status.</summary>
    long SizeBytes { get; }

    /// <summary>The average number of bytes that the store adds to each record.</summary>
    int RecordOverheadBytes => 0;

    /// <summary>
    /// Starts a checkpoint of exactly the records appended so far, and returns at once. The applier's thread calls it.
    /// The previous checkpoint stays usable until this one is durable.
    /// </summary>
    /// <param name="state">Encodes the rest of the state. It is called once, on the checkpoint's thread, because its
    /// time grows with the state.</param>
    /// <param name="completed">Is called once, from any thread, with null when the checkpoint is durable, or else with
    /// the error. It must only signal.</param>
    /// <returns>False if a checkpoint is already under way, or if this store takes none, which is the
    /// default.</returns>
    bool BeginCheckpoint(Func<StoredState> state, Action<Exception?> completed) => false;

    /// <summary>
    /// Reclaims the space of records that the owner no longer needs, if there is much of it. From the first call on,
    /// the store also saves repaired records. The store's own threads do the work, so it returns at once. The writer's
    /// thread should call it often.
    /// </summary>
    void Maintain(IRecordOwner owner) { }

    /// <summary>
    /// Starts or continues to remove from the files all that a compaction at this revision has dropped (rule S11). It
    /// returns at once, with true when the erase is finished. A store in memory has no files, so it is always finished.
    /// </summary>
    bool TryErase(long revision) => true;

    /// <summary>
    /// Has a thread of the store rewrite files that another program has deleted. Call it about once a second.
    /// </summary>
    void CheckFiles() { }

    /// <summary>
    /// True if a checkpoint would free space or make a repair durable, even though nothing was appended since the last
    /// one.
    /// </summary>
    bool WantsCheckpoint => false;

    /// <summary>
    /// Disposes of the store. Returns false if one of its threads has not ended in time and may still write to the
    /// directory, which must then not be opened again.
    /// </summary>
    bool Close()
    {
        Dispose();
        return true;
    }

    /// <summary>
    /// Removes a record that compaction has made unreachable. By default it does nothing, and the record stays until
    /// its space is reclaimed.
    /// </summary>
    void Remove(RecordKey key) { }
}
