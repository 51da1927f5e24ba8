using Loom.Raft;

namespace Loom.Store.Mvcc;

/// <summary>What a checkpoint stores besides the records, and returns with them when it is opened.</summary>
/// <param name="At">The position in the log that the records reflect, with Raft's own section.</param>
/// <param name="State">The machine's encoded <see cref="State.StateHeader"/>, which is opaque to this layer.</param>
internal sealed record StoredState(StatePosition At, ReadOnlyMemory<byte> State);

/// <summary>
/// Keeps the records of a replica across restarts. In production these are FASTER's files (see the folder Storage), and
/// in the simulator it is memory.
/// </summary>
internal interface IRecordDirectory
{
    /// <summary>
    /// Opens the newest intact checkpoint, or else the one before it, and passes each of its records to a new rebuild.
    /// Without a checkpoint it opens an empty store, provided that the log is complete from its start.
    /// </summary>
    /// <remarks>
    /// It is called once, before anything else, when this process has the directory to itself.
    /// </remarks>
    /// <exception cref="Raft.SnapshotNeededException">No checkpoint can be used, and the log is not complete from its
    /// start. Nothing was changed.</exception>
    /// <exception cref="Raft.RaftException">CannotOpen, if the directory belongs to another cluster or member, or to a
    /// newer version.</exception>
    OpenedRecords Open(StateOrigin origin, Func<StoredState, IRecordRebuild> rebuild);

    /// <inheritdoc cref="IReplicatedStateMachine.FindCheckpoint"/>
    long FindCheckpoint() => 0;

    /// <summary>
    /// The revision up to which this replica has erased compacted values from its files (rule S11). A new value is
    /// durable when the setter returns. Any thread may read it. A directory in memory has no files, and keeps no value.
    /// </summary>
    long ErasedRevision
    {
        get => 0;
        set { }
    }

    /// <summary>
    /// Returns the intact records of a state that could not be opened, until a snapshot has replaced it. Returns null
    /// if there is no such state.
    /// </summary>
    IRecordReads? ReadGivenUp() => null;

    /// <summary>
    /// Marks the opened state and all its checkpoints as wrong (rule S5). <see cref="Open"/> never uses them again, but
    /// only a state that is installed later. The mark is durable on return, and any thread may call this.
    /// </summary>
    void Condemn();

    /// <summary>
    /// Creates an empty store beside the current one, to receive a snapshot (rule S3). It is not called on the
    /// applier's thread, and only one installation runs at a time.
    /// </summary>
    IRecordInstallation BeginInstall();

    /// <summary>
    /// Does the same for a snapshot that is loaded later, by <see cref="IRecordInstallation.Load"/> (rule S13). Its store
    /// takes little memory, and none once it is complete.
    /// </summary>
    IRecordInstallation BeginInstallOnDisk() => BeginInstall();
}

/// <summary>A record store that is being filled from a snapshot, beside the current one.</summary>
/// <remarks>
/// <para>First all records are appended, and then <see cref="Complete"/> is called. <see cref="Adopt"/> follows once
/// the log has flushed its new base. If the process crashes in between, <see cref="IRecordDirectory.Open"/> finishes
/// the switch.</para>
/// <para>Disposing of an incomplete installation deletes it. A complete one that was not adopted stays for
/// <see cref="IRecordDirectory.Open"/>, or until the next installation starts.</para>
/// </remarks>
internal interface IRecordInstallation : IDisposable
{
    /// <summary>The new store. One thread appends the records to it, in any order.</summary>
    IRecordStore Records { get; }

    /// <summary>
    /// Makes the records of the received snapshot durable, as a checkpoint that is not in use yet. It blocks for as
    /// long as the disk takes.
    /// </summary>
    void Complete(StoredState state);

    /// <summary>
    /// Makes the checkpoint of the received snapshot replace all earlier checkpoints, durably on return. It first waits
    /// for a checkpoint that is under way. The applier's thread calls it.
    /// </summary>
    void Adopt();

    /// <summary>
    /// Opens the adopted checkpoint as a start does, passes each of its records to a new rebuild, and returns its store.
    /// Only a directory that keeps checkpoints can do that.
    /// </summary>
    IRecordStore Load(Func<IRecordRebuild> rebuild) => throw new NotSupportedException();

    /// <summary>Deletes the records that this installation has replaced. Their store must be closed.</summary>
    void DeleteReplaced();
}

/// <summary>
/// Rebuilds from the records what lives only in memory, such as the index. Its methods may throw Corruption, which
/// means that the checkpoint is unusable.
/// </summary>
internal interface IRecordRebuild
{
    /// <summary>The min number of records that will be passed to this rebuild of the key index.</summary>
    long ExpectedRecords { get; }

    /// <summary>
    /// True if the rebuild of the key index may save memory by seeing the records in advance, through
    /// <see cref="Preview"/>. The result is the same without that.
    /// </summary>
    bool WantsPreview { get; }

    /// <summary>
    /// Shows the rebuild of the key index a stored record in advance, which may save memory. All such calls come before
    /// the first <see cref="Add"/>, in any order.
    /// </summary>
    void Preview(RecordKey at, in RecordHeader header);

    /// <summary>
    /// Adds a stored record, or one piece of a large record, to the state that is being rebuilt. They come in any
    /// order, and the same one may come twice.
    /// </summary>
    void Add(RecordKey at, in RecordHeader header, RecordMark mark);

    /// <summary>
    /// Is called after the last record, and checks that the records add up to the state that the checkpoint describes.
    /// </summary>
    void Finish();
}

/// <summary>The result of opening a record directory.</summary>
/// <param name="Records">The record store.</param>
/// <param name="State">What the checkpoint has stored with the records, or null if the store is empty.</param>
/// <param name="PreviousIndex">The log index of the previous checkpoint, or 0 if there is none.</param>
internal sealed record OpenedRecords(IRecordStore Records, StoredState? State, long PreviousIndex);
