using Loom.Store.Model;

namespace Loom.Store.Mvcc;

/// <summary>Key of a record: a revision (S1). Sub counts the changes inside one transaction from 0.</summary>
internal readonly record struct RecordKey(long Main, int Sub) : IComparable<RecordKey>
{
    /// <summary>Smaller than every record's.</summary>
    public static readonly RecordKey BeforeAll = new(-1, 0);

    public int CompareTo(RecordKey other) => Main != other.Main ? Main.CompareTo(other.Main) : Sub.CompareTo(other.Sub);
}

/// <summary>Reads of records by revision.</summary>
internal interface IRecordReads
{
    /// <summary>
    /// Reads one record into a fresh or shared array that the caller must not change. Synchronous; a cold one costs a
    /// disk read. Not found for a key that the index calls live is damage: only the caller knows what is live. A
    /// removed record may still be found. Of a damaged record without a good copy it gives the <see cref="RecordStub"/>.
    /// </summary>
    bool TryRead(RecordKey key, out ReadOnlyMemory<byte> record);

    /// <summary>As above, but a record that fits may be copied into <paramref name="buffer"/>.</summary>
    bool TryRead(RecordKey key, byte[] buffer, out ReadOnlyMemory<byte> record) => TryRead(key, out record);

    /// <summary>Reads many, pipelined; results[i] is empty where keys[i] is absent.</summary>
    void ReadMany(ReadOnlySpan<RecordKey> keys, Span<ReadOnlyMemory<byte>> results)
    {
        for (int i = 0; i < keys.Length; i++)
        {
            results[i] = TryRead(keys[i], out ReadOnlyMemory<byte> record) ? record : default;
        }
    }

    /// <summary>
    /// For a reader of many records in the order of their places (<see cref="IRecordStore.PlaceOf"/>). The record may lie in
    /// <paramref name="window"/>, until the next call. It is also found if it has left that place. Empty: it is absent.
    /// </summary>
    ReadOnlyMemory<byte> Read(RecordKey key, long place, RecordWindow window) =>
        TryRead(key, out ReadOnlyMemory<byte> record) ? record : default;
}

/// <summary>
/// The append-only store of records by revision: FASTER in production (Storage/), a dictionary in the simulator. What
/// survives a crash is the newest checkpoint. Each record is written once.
/// One writer (the applier); readers from any thread. A record carries a checksum seeded with its key and is verified
/// at every read:
/// damage is repaired, and never served. Disposed after the applier has ended; readers may be under way, and one that
/// comes later meets a closed store.
/// </summary>
internal interface IRecordStore : IRecordReads, IDisposable
{
    /// <summary>What it has repaired, and what it cannot (S9).</summary>
    DamageReport Damage => DamageReport.None;

    /// <summary>Appends a record. Reads see it at once. The writer publishes the revision afterwards.</summary>
    void Append(RecordKey key, ReadOnlySpan<byte> record);

    /// <summary>
    /// Takes the space for records of so many bytes together, what the store puts around each included, none of which
    /// is larger than <paramref name="largest"/>, so that none of their appends finds the disk full (S6). The writer's
    /// thread. False: there is none, for the reason given, and nothing may be appended. Always true where nothing is on
    /// a disk, as by default.
    /// </summary>
    bool TryReserve(long bytes, long largest, out string? obstacle)
    {
        obstacle = null;
        return true;
    }

    /// <summary>Where a record lies now; never negative. Reading is fastest in the order of these places.</summary>
    long PlaceOf(RecordKey key) => key.Main;

    /// <summary>Bytes held (memory and disk together) for status.</summary>
    long SizeBytes { get; }

    /// <summary>What it adds to each record, on average.</summary>
    int RecordOverheadBytes => 0;

    /// <summary>
    /// Begins a checkpoint of everything appended so far, and of nothing appended afterwards. The applier's thread;
    /// returns at once, and the checkpoint before stays usable until this one is durable.
    /// False: one is under way, or this store keeps none, as by default. <paramref name="state"/> is called once, on the
    /// thread that writes the checkpoint: to write the state down takes a time that grows with it.
    /// <paramref name="completed"/> is called once, from any thread: null when it is durable. It must only signal.
    /// </summary>
    bool BeginCheckpoint(Func<StoredState> state, Action<Exception?> completed) => false;

    /// <summary>
    /// Gives space back where there is much to give: what the owner does not need. From the first call on it also stores
    /// repaired records. The writer's thread; returns at once, the work is done by threads of the store. Call it often.
    /// </summary>
    void Maintain(IRecordOwner owner) { }

    /// <summary>
    /// Begins or continues to remove from the files all that a compaction at this revision has dropped (S11). It returns at
    /// once, and is true when that is done. A store in memory has no files, so it is done at once.
    /// </summary>
    bool TryErase(long revision) => true;

    /// <summary>Lets a thread of the store write those files again that another program has deleted. Call it every second or so.</summary>
    void CheckFiles() { }

    /// <summary>A checkpoint would give space back or keep a repair, although nothing was appended since the last one.</summary>
    bool WantsCheckpoint => false;

    /// <summary>
    /// Disposes of it. False: one of its threads did not end in time and may still write in its directory. That
    /// directory must not be opened then.
    /// </summary>
    bool Close()
    {
        Dispose();
        return true;
    }

    /// <summary>Removes a record that compaction made unreachable. By default it stays until its space is given back.</summary>
    void Remove(RecordKey key) { }
}
