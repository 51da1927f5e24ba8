namespace Loom.Raft;

/// <summary>
/// The port between consensus and what committed bytes mean. Loom.Raft calls it, always from one thread at a time (the
/// applier's), in log order.
/// An exception out of any member means that this replica is broken: it stops and serves nothing more. Refusals
/// are outcomes.
/// </summary>
public interface IReplicatedStateMachine
{
    /// <summary>
    /// Called once, before any thread of the replica runs. Opens the newest whole checkpoint (a
    /// bad one falls back to the one before it) and returns what it holds;
    /// null: the state is empty and the log is replayed from its start. Finishes or discards an installation that a
    /// crash interrupted (<see cref="StateOrigin.LogBase"/>).
    /// </summary>
    /// <exception cref="SnapshotNeededException">What is there cannot be used and the log does not reach back far
    /// enough to do without it. Nothing was changed.</exception>
    /// <exception cref="RaftException">Corruption or CannotOpen: it belongs to another cluster or member, or to a newer
    /// version.</exception>
    StateCheckpoint? Open(StateOrigin origin);

    /// <summary>
    /// The index of the newest intact checkpoint on the disk. It is asked before <see cref="Open"/>, when the log is
    /// damaged, and must change nothing. The member can do without entries up to there. Default 0: it needs each entry.
    /// </summary>
    long FindCheckpoint() => 0;

    /// <summary>
    /// Applies a batch of committed entries: decides, installs and publishes all of them before it returns. A pure
    /// function of (state, entries): the same on every replica.
    /// Fills one <see cref="ApplyResult"/> per entry. Nothing needs to be durable on return: the log holds the entries.
    /// Entries that need no apply (no-ops, configurations, repeats of a session) are not in the batch, so indexes may
    /// skip.
    /// </summary>
    void ApplyBatch(ReadOnlySpan<CommittedEntry> entries, Span<ApplyResult> results);

    /// <summary>Whether <see cref="ObserveMembers"/> is called. Default false.</summary>
    bool ObservesMembers => false;

    /// <summary>
    /// Tells of a committed configuration, in the order of the log, between two batches. A replay tells it again. It
    /// must not change the state: members that do not observe must come to the same one.
    /// </summary>
    /// <param name="index">Index of its entry.</param>
    /// <param name="clusterTime">Cluster time of its entry, ns.</param>
    /// <param name="members">The configuration.</param>
    void ObserveMembers(long index, long clusterTime, Configuration members) { }

    /// <summary>
    /// Asked on the applier's thread before entries are applied, with the payloads of all of them, repeats included:
    /// takes the space that applying them may need. False: there is none, for the reason given; nothing is applied, and
    /// it is asked again a tenth of a second later (apply stops before the disk is full, not in the middle of an
    /// entry).
    /// </summary>
    bool TryReserve(ReadOnlySpan<ReadOnlyMemory<byte>> payloads, out string? obstacle)
    {
        obstacle = null;
        return true;
    }

    /// <summary>
    /// The last <see cref="TryReserve"/> failed because the state has lost data that the entries need. The replica then
    /// also asks for the snapshot of a member that has applied them. It keeps its own state until that has come. Default false.
    /// </summary>
    bool LacksData => false;

    /// <summary>What a payload asks for, in a few words: for the log line of an entry that took long.</summary>
    string Describe(ReadOnlySpan<byte> payload) => "an entry";

    /// <summary>
    /// Begins a checkpoint of the state as it is now, between two batches; returns at once, and what is applied
    /// afterwards is not in it. False: one is under way already.
    /// <paramref name="completed"/> is called once, from any thread: with null when the checkpoint is durable and the
    /// one before it is still usable, else with the error, after which this replica fails itself; unless it is a
    /// <see cref="RaftException"/> with NoSpace: then everything is as before, and the next checkpoint will hold what
    /// this one would have. Must only signal.
    /// </summary>
    bool BeginCheckpoint(StatePosition at, Action<Exception?> completed);

    /// <summary>
    /// A checkpoint would be worth it although nothing was applied since the last: it gives disk space back. Asked by
    /// the applier's thread about once a second. If it throws, this replica fails.
    /// </summary>
    bool WantsCheckpoint => false;

    /// <summary>
    /// Captures the state as it is now, between two batches: cheap, and what is applied or compacted afterwards
    /// does not change it. It is read from another thread while applying goes on.
    /// </summary>
    IStateSnapshot CaptureSnapshot(StatePosition at);

    /// <summary>
    /// Begins to collect a state beside the present one, in files of its own. Not on the applier's thread; one at
    /// a time; the present state goes on serving. <paramref name="header"/>: <see cref="IStateSnapshot.Header"/>.
    /// </summary>
    /// <exception cref="RaftException">The header is of a version that this build does not know, or there is no
    /// space.</exception>
    IStateInstallation BeginInstall(StatePosition at, ReadOnlyMemory<byte> header);

    /// <summary>
    /// Replaces the whole state by a completed installation, durable on return; the old one is deleted. Between two
    /// batches, after the log's base record is flushed:
    /// a crash before this call is finished by the next <see cref="Open"/>.
    /// </summary>
    void Switch(IStateInstallation installation);

    /// <summary>
    /// The state here is wrong: from now on no read of it is served and no checkpoint of it is opened again, until
    /// a <see cref="Switch"/> replaces it. Durable on return. Any thread.
    /// </summary>
    void Condemn();

    /// <summary>
    /// Called once, last. What it throws says that something of it may still write in the data directory, which stays
    /// locked then until the process ends.
    /// </summary>
    void Close();
}
