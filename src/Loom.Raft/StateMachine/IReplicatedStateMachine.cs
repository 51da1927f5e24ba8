namespace Loom.Raft;

/// <summary>
/// The application's side of a replica: it gives committed bytes their meaning, and keeps the resulting state.
/// </summary>
/// <remarks>
/// <para>Loom.Raft calls it in log order from the applier's thread, one call at a time, unless a method says
/// otherwise.</para>
/// <para>An exception from any method means that this replica is broken, so it stops and serves nothing more. To refuse
/// a write, return an outcome that says so.</para>
/// </remarks>
public interface IReplicatedStateMachine
{
    /// <summary>
    /// Opens the state at its newest intact checkpoint, or at the one before if the newest is damaged. It is called
    /// once, before any thread of the replica runs.
    /// </summary>
    /// <remarks>
    /// It also finishes or discards an installation that a crash has interrupted (see
    /// <see cref="StateOrigin.LogBase"/>).
    /// </remarks>
    /// <returns>The checkpoint that was opened, or null if the state is empty and the whole log must be
    /// replayed.</returns>
    /// <exception cref="SnapshotNeededException">The stored state cannot be used, and the log does not reach back far
    /// enough to rebuild it. Nothing was changed.</exception>
    /// <exception cref="RaftException">The code is Corruption or CannotOpen, because the state belongs to another
    /// cluster or member, or a newer version wrote it.</exception>
    StateCheckpoint? Open(StateOrigin origin);

    /// <summary>
    /// Returns the index of the newest intact checkpoint on disk, and changes nothing. It is called before
    /// <see cref="Open"/> when the log is damaged, because the member can do without the entries up to that index. The
    /// default is 0, which means that every entry is needed.
    /// </summary>
    long FindCheckpoint() => 0;

    /// <summary>Gives read-only access to the stored state before <see cref="Open"/>, or is null if there is none.</summary>
    internal IStoredState? Stored => null;

    /// <summary>
    /// Applies a batch of committed entries, and fills one <see cref="ApplyResult"/> for each. All their changes must
    /// be visible to readers when it returns.
    /// </summary>
    /// <remarks>
    /// <para>The new state and the outcomes must depend only on the old state and the entries, so that they are the
    /// same on every replica. Nothing needs to be durable on return, because the log holds the entries.</para>
    /// <para>Indexes may skip, because the batch leaves out no-ops, configurations, and retries of writes that were
    /// already applied.</para>
    /// </remarks>
    void ApplyBatch(ReadOnlySpan<CommittedEntry> entries, Span<ApplyResult> results);

    /// <summary>True if the state machine wants calls of <see cref="ObserveMembers"/>. The default is false.</summary>
    bool ObservesMembers => false;

    /// <summary>
    /// Reports a committed configuration, in log order and between two batches. A replay reports it again. It must not
    /// change the state, because members that do not observe must reach the same state.
    /// </summary>
    /// <param name="index">The index of the configuration's entry.</param>
    /// <param name="clusterTime">The cluster time in that entry, in ns.</param>
    /// <param name="members">The configuration.</param>
    void ObserveMembers(long index, long clusterTime, Configuration members) { }

    /// <summary>
    /// Reserves the disk space that the next entries may need, so that apply pauses before the disk is full, and not in
    /// the middle of an entry. It is called on the applier's thread before they are applied.
    /// </summary>
    /// <param name="payloads">The payloads of all those entries, including retries that will be skipped.</param>
    /// <param name="obstacle">The reason why the entries cannot be applied now, or null.</param>
    /// <returns>False if the entries must wait. Nothing is applied then, and the call is repeated a tenth of a second
    /// later.</returns>
    bool TryReserve(ReadOnlySpan<ReadOnlyMemory<byte>> payloads, out string? obstacle)
    {
        obstacle = null;
        return true;
    }

    /// <summary>
    /// True if the last <see cref="TryReserve"/> failed because the state has lost data that the entries need. The
    /// replica then also asks for the snapshot of a member that has applied them, and keeps its own state until that
    /// has arrived. The default is false.
    /// </summary>
    bool LacksData => false;

    /// <summary>
    /// Returns a few words on what a payload asks for. They go into the log message about an entry that was slow to
    /// apply.
    /// </summary>
    string Describe(ReadOnlySpan<byte> payload) => "an entry";

    /// <summary>
    /// Starts a checkpoint of the current state, and returns at once. It is called between two batches, and the
    /// checkpoint must not contain what is applied afterwards.
    /// </summary>
    /// <param name="at">The position of the current state, which must be stored with the checkpoint.</param>
    /// <param name="completed">Must be called once, from any thread, and only signals. Pass null when the checkpoint is
    /// durable and the one before it is still usable. Otherwise pass the error, which stops this replica. The exception
    /// is a <see cref="RaftException"/> with the code NoSpace: then all must be as before, and the next checkpoint will
    /// hold what this one would have.</param>
    /// <returns>False if another checkpoint is still under way.</returns>
    bool BeginCheckpoint(StatePosition at, Action<Exception?> completed);

    /// <summary>
    /// True if a checkpoint would free disk space, even though nothing was applied since the last one. The applier's
    /// thread reads it about once a second. If it throws, this replica fails.
    /// </summary>
    bool WantsCheckpoint => false;

    /// <summary>
    /// Returns a snapshot of the current state. It is called between two batches, and must be cheap. Another thread
    /// reads the snapshot while apply goes on, so later writes and compactions must not change it.
    /// </summary>
    IStateSnapshot CaptureSnapshot(StatePosition at);

    /// <summary>
    /// Starts to receive another member's snapshot into files of its own, while the present state goes on serving. It
    /// is not called on the applier's thread, and only one installation runs at a time.
    /// </summary>
    /// <param name="at">The position of the snapshot.</param>
    /// <param name="header">The snapshot's <see cref="IStateSnapshot.Header"/>.</param>
    /// <exception cref="RaftException">The header is of a version that this build does not know, or there is no
    /// space.</exception>
    IStateInstallation BeginInstall(StatePosition at, ReadOnlyMemory<byte> header);

    /// <summary>Starts to receive a snapshot whose sender has said how much memory it takes.</summary>
    /// <exception cref="StateTooLargeException">The snapshot cannot fit into this process.</exception>
    internal IStateInstallation BeginInstall(StatePosition at, ReadOnlyMemory<byte> header, LoadMemory memory) =>
        BeginInstall(at, header);

    /// <summary>
    /// Replaces the whole state with a completed installation, and deletes the old state. The change must be durable on
    /// return.
    /// </summary>
    /// <remarks>
    /// It is called between two batches, after the log has flushed the record that it now starts at the snapshot. If
    /// the process crashes between that flush and this call, the next <see cref="Open"/> must finish the switch.
    /// </remarks>
    void Switch(IStateInstallation installation);

    /// <summary>
    /// Marks this replica's state as wrong. Until a <see cref="Switch"/> replaces it, no read of it may be served, and
    /// no checkpoint of it may be opened again. The mark must be durable on return. Any thread may call this method.
    /// </summary>
    void Condemn();

    /// <summary>
    /// Closes the state machine. It is called once, as the last call. An exception means that something may still write
    /// to the data directory, which then stays locked until the process ends.
    /// </summary>
    void Close();
}
