using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>State of a replica.</summary>
public sealed record RaftNodeStatus
{
    /// <summary>Hash of the initial configuration and the token; zero before formation.</summary>
    public ulong ClusterId { get; init; }

    /// <summary>This member.</summary>
    public MemberId MemberId { get; init; }

    /// <summary>What this member does now.</summary>
    [JsonConverter(typeof(ReplicaRoleText))]
    public ReplicaRole Role { get; init; }

    /// <summary>Current term.</summary>
    public long Term { get; init; }

    /// <summary>Known leader, or none.</summary>
    public MemberId Leader { get; init; }

    /// <summary>On an observer: the member that feeds it. None on a member, and while the observer looks for one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public MemberId Source { get; init; }

    /// <summary>This replica is an observer, also while its <see cref="Role"/> is forming, failed or stopped.</summary>
    internal bool IsObserver { get; init; }

    /// <summary>On an observer: its datacenter, which no configuration holds. Elsewhere null.</summary>
    internal string? ObserverDatacenter { get; init; }

    /// <summary>How many observers this member feeds.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Observers { get; init; }

    /// <summary>The newest feature level that all of these observers speak; 0: there is none.</summary>
    internal int ObserverLevel { get; init; }

    /// <summary>What those observers say of their clocks.</summary>
    internal IReadOnlyList<Model.ObserverClock> ObserverClocks { get; init; } = [];

    /// <summary>The cluster of an observer that this member has just refused, because it does not continue it. 0: none.</summary>
    internal ulong RefusedCluster { get; init; }

    /// <summary>On an observer: its last source has lost records, and no member has a copy.</summary>
    internal bool SourceLacksData { get; init; }

    /// <summary>Up to ten observers that have, or have kept, entries which this cluster has lost.</summary>
    internal IReadOnlyList<Model.NewerObserver> NewerObservers { get; init; } = [];

    /// <summary>Last index in the log here.</summary>
    public long LastIndex { get; init; }

    /// <summary>Commit index known here.</summary>
    public long CommitIndex { get; init; }

    /// <summary>The newest version of the protocol between members that this member speaks.</summary>
    public int ProtocolVersion { get; init; } = Model.FeatureLevel.Newest;

    /// <summary>
    /// The <see cref="Configuration.FeatureLevel"/> that is committed, as known here: no member falls behind it any
    /// more, so what needs it may be proposed.
    /// </summary>
    public int FeatureLevel { get; init; } = Model.FeatureLevel.First;

    /// <summary>Applied index here.</summary>
    public long AppliedIndex { get; init; }

    /// <summary>
    /// Index of the newest durable checkpoint of the state here: a restart replays the log from there. 0: none yet.
    /// </summary>
    public long CheckpointIndex { get; init; }

    /// <summary>
    /// Index at which the state here was found to differ from that of a strict majority: this member serves no
    /// reads and takes no writes until its state has been replaced by a healthy member's, which begins by itself. 0: it
    /// does not differ.
    /// </summary>
    public long QuarantinedAt { get; init; }

    /// <summary>
    /// Index at which the members' states differ without a strict majority that agrees: an operator must decide
    /// which to keep. 0: no such thing was seen.
    /// </summary>
    public long StatesDifferAt { get; init; }

    /// <summary>Cluster time of the last applied entry, ns.</summary>
    public long ClusterTime { get; init; }

    /// <summary>
    /// On the leader the cluster time that an entry appended now would be stamped with, as of this picture, which
    /// is at most a tenth of a second old while the node runs; elsewhere the stamp of the last entry of the log. Never
    /// behind <see cref="ClusterTime"/> on the leader.
    /// </summary>
    public long LogTime { get; init; }

    /// <summary>
    /// Rolling 128-bit hash over everything applied: equal on all replicas at one applied index.
    /// </summary>
    public UInt128 ApplyHash { get; init; }

    /// <summary>No leader with a quorum was heard for three election timeouts.</summary>
    public bool NoQuorum { get; init; }

    /// <summary>No leader was heard for longer than a failover takes. Calls still wait, but another member may serve them.</summary>
    internal bool IsCutOff { get; init; }

    /// <summary>The flush or the write that this replica waits for, whether it is overdue or not. It is null if there is none.</summary>
    internal Model.WriteStall? Wait { get; init; }

    /// <summary>
    /// Why writes through this replica do not complete, although it may hear its leader: its disk, its link or the quorum.
    /// It is null while they complete.
    /// </summary>
    public string? Stall { get; init; }

    /// <summary>The leader, or an observer's source, is gone, and is being replaced. Callers should wait, and see no error.</summary>
    internal bool IsElecting { get; init; }

    /// <summary>A leader with a quorum is known, or is being elected.</summary>
    internal bool ExpectsLeader => !NoQuorum && (!Leader.IsNone || IsElecting);

    /// <inheritdoc cref="Consensus.RaftCore.LastFailover"/>
    internal Model.Failover? LastFailover { get; init; }

    /// <inheritdoc cref="Consensus.RaftCore.NextFailover"/>
    internal Model.FailoverEstimate? NextFailover { get; init; }

    /// <summary>Why the replica failed, or null.</summary>
    public string? Failure { get; init; }

    /// <summary>
    /// Voters that the leader cannot count on now: it does not hear them, they write nothing, or they are more than an
    /// election timeout behind. As of the leader's last heartbeat; empty where no leader is known.
    /// </summary>
    public IReadOnlyList<MemberId> MissingVoters { get; init; } = [];

    /// <summary>As <see cref="MissingVoters"/>, for the members of all roles.</summary>
    public IReadOnlyList<MemberId> MissingMembers { get; init; } = [];

    /// <summary>This member holds a read lease: it serves linearizable reads without the network.</summary>
    public bool HoldsReadLease { get; init; }

    /// <summary>On the leader: the other members with a read lease. Each write waits for them. Elsewhere empty.</summary>
    public IReadOnlyList<MemberId> ReadLeaseHolders { get; init; } = [];

    /// <summary>
    /// On the leader: voters that it hears, and that do not hear each other. Without this leader they may form no
    /// quorum. Elsewhere empty.
    /// </summary>
    internal IReadOnlyList<CutLink> CutLinks { get; init; } = [];

    /// <summary>
    /// What may be lost from here on, e.g. "You can lose any one datacenter.": without <see cref="MissingVoters"/>
    /// and across links that are cut. Empty before formation.
    /// </summary>
    public string Placement
    {
        get => field ?? LazyPlacement?.Value ?? "";
        init;
    }

    /// <summary>The first reader makes the text, so that neither its cost nor its failure is the loop's (E11).</summary>
    internal Lazy<string>? LazyPlacement { get; init; }

    /// <summary>
    /// On the leader: what the autopilot does now for what may be lost, and why. Elsewhere null.
    /// </summary>
    public string? Autopilot { get; init; }

    /// <summary>This member leads, and its autopilot is on and has nothing to do.</summary>
    internal bool IsAutopilotIdle { get; init; }

    /// <summary>
    /// What keeps this member from taking part: whom formation waits for, or who refuses it and why (wrong token, an
    /// emptied directory, …). Null: nothing.
    /// </summary>
    public string? Problem { get; init; }

    /// <summary>
    /// Why the log takes nothing now: the disk is full. The member acknowledges nothing meanwhile, serves local reads,
    /// and goes on by itself when there is space. Null: it does not pause.
    /// </summary>
    public string? LogPause { get; init; }

    /// <summary>
    /// Why nothing is applied now: there is no space for it. It goes on by itself when there is. Null: it does not
    /// pause.
    /// </summary>
    public string? ApplyPause { get; init; }

    /// <summary>The applier pauses for data that another member has, and not for space (S9).</summary>
    internal bool ApplyLacksData { get; init; }

    /// <summary>Why the log or the applier waits for space; null: neither does.</summary>
    internal string? SpacePause => LogPause ?? (ApplyLacksData ? null : ApplyPause);

    /// <summary>Bytes of the log on disk.</summary>
    public long LogBytes { get; init; }

    /// <summary>The snapshot that is on its way to this member, or null.</summary>
    public SnapshotProgress? Snapshot { get; init; }

    /// <summary>This member needs a snapshot, and no member that responds has one to give.</summary>
    internal bool LacksSource { get; init; }

    /// <summary>One row per other member.</summary>
    public IReadOnlyList<PeerStatus> Peers { get; init; } = [];
}
