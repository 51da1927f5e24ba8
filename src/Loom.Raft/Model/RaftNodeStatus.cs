using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>The status of a replica at one moment: its role, its progress in the log, and its problems.</summary>
public sealed record RaftNodeStatus
{
    /// <summary>
    /// The cluster's id, which is a hash of the initial configuration and the token. It is zero until the cluster has
    /// formed.
    /// </summary>
    public ulong ClusterId { get; init; }

    /// <summary>The id of this replica.</summary>
    public MemberId MemberId { get; init; }

    /// <summary>What this replica is doing at the moment, such as leading or following.</summary>
    [JsonConverter(typeof(ReplicaRoleText))]
    public ReplicaRole Role { get; init; }

    /// <summary>The current Raft term, as far as this replica knows.</summary>
    public long Term { get; init; }

    /// <summary>The leader that this replica knows, or None.</summary>
    public MemberId Leader { get; init; }

    /// <summary>
    /// On an observer, the member from which it gets its entries. It is None on a member, and while the observer is
    /// looking for a source.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public MemberId Source { get; init; }

    /// <summary>
    /// True if this replica is an observer, even while its <see cref="Role"/> says forming, failed or stopped.
    /// </summary>
    internal bool IsObserver { get; init; }

    /// <summary>On an observer, its datacenter, which no configuration records. On a member it is null.</summary>
    internal string? ObserverDatacenter { get; init; }

    /// <summary>The number of observers that get their entries from this member.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Observers { get; init; }

    /// <summary>
    /// The newest feature level that all observers of this member support, or 0 if it has no observers.
    /// </summary>
    internal int ObserverLevel { get; init; }

    /// <summary>What the observers of this member report about their clocks.</summary>
    internal IReadOnlyList<Model.ObserverClock> ObserverClocks { get; init; } = [];

    /// <summary>
    /// The cluster id of an observer that this member has recently refused, because this cluster does not continue that
    /// one. It is 0 if there is no such observer.
    /// </summary>
    internal ulong RefusedCluster { get; init; }

    /// <summary>On an observer, true if its last source has lost records of which no member has a copy.</summary>
    internal bool SourceLacksData { get; init; }

    /// <summary>The names of up to ten observers that have entries which this cluster has lost.</summary>
    internal IReadOnlyList<string> NewerObservers { get; init; } = [];

    /// <summary>The index of the last entry in this replica's log.</summary>
    public long LastIndex { get; init; }

    /// <summary>The highest index that this replica knows to be committed.</summary>
    public long CommitIndex { get; init; }

    /// <summary>The newest version of the protocol between members that this member supports.</summary>
    public int ProtocolVersion { get; init; } = Model.FeatureLevel.Newest;

    /// <summary>
    /// The <see cref="Configuration.FeatureLevel"/> that this replica knows to be committed. No member can fall below
    /// it any more, so it is safe to propose commands that need this level.
    /// </summary>
    public int FeatureLevel { get; init; } = Model.FeatureLevel.First;

    /// <summary>The index of the last entry that this replica has applied to its state.</summary>
    public long AppliedIndex { get; init; }

    /// <summary>
    /// The index of this replica's newest durable checkpoint, or 0 if it has none yet. A restart replays the log from
    /// there.
    /// </summary>
    public long CheckpointIndex { get; init; }

    /// <summary>
    /// The index at which this member's state was found to differ from that of a strict majority, or 0 if it does not
    /// differ. Such a member serves no reads and accepts no writes until it has replaced its state with that of a
    /// healthy member, which it does automatically.
    /// </summary>
    public long QuarantinedAt { get; init; }

    /// <summary>
    /// The index at which the members' states differ without a strict majority that agrees, or 0 if that was not seen.
    /// An operator must then decide which state to keep.
    /// </summary>
    public long StatesDifferAt { get; init; }

    /// <summary>A sentence that names the versions of Loom whose states differ, or null if versions do not explain a difference.</summary>
    internal string? VersionConflict { get; init; }

    /// <summary>The cluster time of the last applied entry, in nanoseconds.</summary>
    public long ClusterTime { get; init; }

    /// <summary>
    /// On the leader, the cluster time that an entry would get if it were appended at the moment of this status. It is
    /// never behind <see cref="ClusterTime"/> there. On other replicas, it is the cluster time of the last entry in the
    /// log. While the node runs, a status is at most a tenth of a second old.
    /// </summary>
    public long LogTime { get; init; }

    /// <summary>
    /// A rolling 128-bit hash of everything that was applied. It is equal on all replicas that have the same applied
    /// index.
    /// </summary>
    public UInt128 ApplyHash { get; init; }

    /// <summary>True if no leader with a quorum has been heard for three election timeouts.</summary>
    public bool NoQuorum { get; init; }

    /// <summary>
    /// True if no leader has been heard for longer than a failover takes. Calls still wait here, but another member may
    /// be able to serve them.
    /// </summary>
    internal bool IsCutOff { get; init; }

    /// <summary>
    /// How long work waits on this member, in nanoseconds: the time of its recent flushes, or the time for which a
    /// flush or a write has made no progress, whichever is longer.
    /// </summary>
    internal long WriteDelay { get; init; }

    /// <summary>Whether this member's data directory was deleted under it (rule L12).</summary>
    internal bool HasLostFiles { get; init; }

    /// <summary>
    /// Describes the flush or the write that this replica waits for, and when that wait counts as too long. It is null
    /// if the replica waits for neither.
    /// </summary>
    internal Model.WriteStall? Wait { get; init; }

    /// <summary>
    /// Why writes through this replica do not complete, although it may hear its leader: its disk, its link or the
    /// quorum. It is null while they complete.
    /// </summary>
    public string? Stall { get; init; }

    /// <summary>
    /// A text that says which members of this member's list are in another cluster, and what to do. It is null unless
    /// such members were found. This member must then get no traffic (rule H7).
    /// </summary>
    internal string? OtherCluster { get; init; }

    /// <summary>Whether the listed members are being asked, so that <see cref="OtherCluster"/> may be about to change.</summary>
    internal bool IsCheckingList { get; init; }

    /// <summary>
    /// The id of the existing cluster that this member's empty directory belongs to, and has not joined yet. Otherwise
    /// it is 0.
    /// </summary>
    internal ulong HeardClusterId { get; init; }

    /// <summary>The URLs on which this member's peer port listens for other machines, and asks for no certificate.</summary>
    internal IReadOnlyList<string> OpenPeerUrls { get; init; } = [];

    /// <summary>
    /// True while the leader, or an observer's source, is gone and is being replaced. Callers should wait, and see no
    /// error.
    /// </summary>
    internal bool IsElecting { get; init; }

    /// <summary>True if a leader with a quorum is known, or is being elected.</summary>
    internal bool ExpectsLeader => !NoQuorum && (!Leader.IsNone || IsElecting);

    /// <inheritdoc cref="Consensus.RaftCore.LastFailover"/>
    internal Model.Failover? LastFailover { get; init; }

    /// <inheritdoc cref="Consensus.RaftCore.NextFailover"/>
    internal Model.FailoverEstimate? NextFailover { get; init; }

    /// <summary>Why the replica has failed, or null if it has not.</summary>
    public string? Failure { get; init; }

    /// <summary>
    /// The voters on which the leader cannot rely now, because it does not hear them, they flush nothing, or they lag
    /// by more than an election timeout. The list is as of the leader's last heartbeat, and is empty if no leader is
    /// known.
    /// </summary>
    public IReadOnlyList<MemberId> MissingVoters { get; init; } = [];

    /// <summary>
    /// The members of all roles on which the leader cannot rely now, by the same test as <see cref="MissingVoters"/>.
    /// </summary>
    public IReadOnlyList<MemberId> MissingMembers { get; init; } = [];

    /// <summary>
    /// The members to show, among them those that a change has not removed for good (<see cref="Model.ShownMembers"/>).
    /// It is null only in a status that no running replica has published.
    /// </summary>
    internal Configuration? Listed { get; init; }

    /// <summary>
    /// True if this member holds a read lease, which lets it serve linearizable reads without the network.
    /// </summary>
    public bool HoldsReadLease { get; init; }

    /// <summary>
    /// On the leader, the other members that hold a read lease. Each write waits for them. On other replicas the list
    /// is empty.
    /// </summary>
    public IReadOnlyList<MemberId> ReadLeaseHolders { get; init; } = [];

    /// <summary>
    /// On the leader, the pairs of voters that it hears but that do not hear each other. If this leader is lost, they
    /// may be unable to form a quorum. On other replicas the list is empty.
    /// </summary>
    internal IReadOnlyList<CutLink> CutLinks { get; init; } = [];

    /// <summary>
    /// A sentence that says which further failures the cluster would survive, such as "You can lose any one
    /// datacenter." It takes <see cref="MissingVoters"/> and broken links into account. It is empty until the cluster
    /// has formed.
    /// </summary>
    public string Placement
    {
        get => field ?? LazyPlacement?.Value ?? "";
        init;
    }

    /// <summary>
    /// Computes <see cref="Placement"/> for its first reader, so that neither the cost nor a failure of that
    /// computation affects the consensus loop (rule E11).
    /// </summary>
    internal Lazy<string>? LazyPlacement { get; init; }

    /// <summary>
    /// On the leader, a text that says what the autopilot is doing to keep the cluster tolerant of failures, and why.
    /// On other replicas it is null.
    /// </summary>
    public string? Autopilot { get; init; }

    /// <summary>True if this member is the leader, and its autopilot is on and has nothing to do.</summary>
    internal bool IsAutopilotIdle { get; init; }

    /// <summary>
    /// What keeps this member from taking part in the cluster, or null if nothing does. The text names the members that
    /// formation waits for, or the member that refuses this one and the reason, such as a wrong token or an emptied
    /// directory.
    /// </summary>
    public string? Problem { get; init; }

    /// <summary>
    /// A text that says why the log accepts no entries now, which is a full disk, or null if the log is not paused.
    /// During the pause the member acknowledges nothing, but serves local reads. It resumes by itself when there is
    /// space.
    /// </summary>
    public string? LogPause { get; init; }

    /// <summary>
    /// A text that says why no entries are applied now, or null if applying is not paused. The disk may be full, or an
    /// entry may need data that only another member has. Applying resumes by itself.
    /// </summary>
    public string? ApplyPause { get; init; }

    /// <summary>
    /// True if the applier is paused because it needs data from another member, and not because the disk is full (rule
    /// S9).
    /// </summary>
    internal bool ApplyLacksData { get; init; }

    /// <summary>A text that says why the log or the applier waits for disk space, or null if neither does.</summary>
    internal string? SpacePause => LogPause ?? (ApplyLacksData ? null : ApplyPause);

    /// <summary>The size of the log on disk, in bytes.</summary>
    public long LogBytes { get; init; }

    /// <summary>The progress of the snapshot that this member is downloading, or null if there is none.</summary>
    public SnapshotProgress? Snapshot { get; init; }

    /// <summary>True if this member needs a snapshot, and no member that responds can provide one.</summary>
    internal bool LacksSource { get; init; }

    /// <summary>
    /// A text with the memory that is needed, if this member needs a snapshot that cannot fit into its process, or null.
    /// </summary>
    internal string? StateTooLarge { get; init; }

    /// <summary>The status of each other member, as this replica sees it.</summary>
    public IReadOnlyList<PeerStatus> Peers { get; init; } = [];
}
