using System.Text.Json.Serialization;

namespace Loom.Store.Inspection;

/// <summary>
/// The state of one member, as <c>loom status</c>, <c>loom doctor</c> and the dashboard show it (decision 0043). It
/// holds no key, value, user or secret, because users attach it to bug reports.
/// </summary>
/// <remarks>
/// <para>Every caller of the status gets all properties except <see cref="Activity"/> and <see cref="Root"/>. On a
/// member without a state, that includes callers without a token.</para>
/// <para>Members of different versions exchange these records as JSON, so fields may only be added. They have setters,
/// because the generated reader drops the default of an <c>init</c> property that is absent.</para>
/// </remarks>
internal sealed record MemberReport
{
    /// <summary>The id of the cluster, or 0 if it has not formed.</summary>
    public ulong ClusterId { get; set; }

    /// <summary>The id of the existing cluster that this member has no data of and has not joined yet, or 0.</summary>
    public ulong HeardClusterId { get; set; }

    public ulong MemberId { get; set; }

    public string Name { get; set; } = "";

    public string Version { get; set; } = "";

    /// <summary>
    /// What the member is doing now: leader, follower, candidate, standby, learner, observer, forming, failed or
    /// stopped.
    /// </summary>
    public string Role { get; set; } = "";

    public long Term { get; set; }

    /// <summary>The id of the leader, or 0 if the member knows none.</summary>
    public ulong LeaderId { get; set; }

    /// <summary>Whether the member has heard no leader with a quorum for three election timeouts.</summary>
    public bool NoQuorum { get; set; }

    /// <summary>Whether the member knows a leader that has a quorum.</summary>
    [JsonIgnore]
    public bool HasLeader => LeaderId != 0 && !NoQuorum;

    /// <summary>Whether the cluster has committed entries, but this member has applied none of them.</summary>
    [JsonIgnore]
    public bool LacksState => AppliedIndex == 0 && CommitIndex > 0;

    public long LastIndex { get; set; }

    public long CommitIndex { get; set; }

    public long AppliedIndex { get; set; }

    /// <summary>
    /// The hash of all applied entries, in hexadecimal. It is the same on all replicas at the same applied index.
    /// </summary>
    public string ApplyHash { get; set; } = "";

    public long Revision { get; set; }

    public long CompactRevision { get; set; }

    /// <summary>The first whole second that this replica's history reaches, or null if it has no dated write.</summary>
    public DateTimeOffset? HistorySince { get; set; }

    public long Epoch { get; set; }

    /// <summary>The id of the cluster of which this one is a restored copy, or null if it is no copy.</summary>
    public string? CopyOf { get; set; }

    public int FeatureLevel { get; set; }

    public long Keys { get; set; }

    public long LogBytes { get; set; }

    public long SizeBytes { get; set; }

    public long SizeInUseBytes { get; set; }

    /// <summary>How many of the bytes in use are history, which Loom drops when the quota needs the space.</summary>
    public long HistoryBytes { get; set; }

    /// <summary>The bytes in use without the history.</summary>
    internal long LiveBytes => SizeInUseBytes - HistoryBytes;

    /// <summary>How many old versions and tombstones the member's memory can keep beside the live keys.</summary>
    public long SpareVersions { get; set; }

    /// <summary>Whether the member has compacted the cluster's history in the last day, because its own memory was short.</summary>
    public bool CutsHistory { get; set; }

    /// <summary>The place of the archive, or null unless there is one that has a base and keeps up with the writes.</summary>
    public string? CurrentArchive { get; set; }

    /// <summary>Whether the member encrypts its archive, so that a reader needs the key file.</summary>
    public bool IsArchiveEncrypted { get; set; }

    /// <summary>The earliest time from which the archive leads to the present, or null if there is none.</summary>
    public DateTimeOffset? ArchivedFrom { get; set; }

    /// <summary>The quota, or 0 if there is no limit.</summary>
    public long QuotaBytes { get; set; }

    /// <summary>The free bytes of the data directory's file system, or -1 if they are not known.</summary>
    public long DiskFreeBytes { get; set; }

    /// <summary>The duration of a read lease, or 0 if the cluster has read leases turned off.</summary>
    public long ReadLeaseMilliseconds { get; set; }

    /// <summary>The key prefixes that read leases cover, with commas. It is empty if they cover all keys.</summary>
    public string ReadLeasePrefixes { get; set; } = "";

    public bool HoldsReadLease { get; set; }

    /// <summary>The number of linearizable reads that the member served by its read lease in the last minute.</summary>
    public long LocalReadsLastMinute { get; set; }

    /// <summary>The number of linearizable reads that went through the leader in the last minute.</summary>
    public long LeaderReadsLastMinute { get; set; }

    /// <summary>How many observers this member feeds.</summary>
    public int Observers { get; set; }

    /// <summary>
    /// The newest feature level that all observers of this member support, or 0 if it has no observers.
    /// </summary>
    public int ObserverLevel { get; set; }

    /// <summary>
    /// The cluster id of an observer that this member refuses, because this cluster does not continue that one. It is 0
    /// if there is no such observer.
    /// </summary>
    public ulong RefusedClusterId { get; set; }

    /// <summary>
    /// Whether the report is that of an observer. An observer is not among the <see cref="Members"/>, and knows nothing
    /// of their connections.
    /// </summary>
    public bool IsObserver { get; set; }

    /// <summary>
    /// The id of the member that feeds this observer, or 0 if it has no source now or is no observer.
    /// </summary>
    public ulong SourceId { get; set; }

    /// <summary>The progress of the snapshot that the member is receiving, or null if it receives none.</summary>
    public CopyReport? Copy { get; set; }

    /// <summary>Why the member has failed, or null if it has not.</summary>
    public string? Failure { get; set; }

    /// <summary>
    /// What keeps the member from forming a cluster or from taking part in one, or null if nothing does.
    /// </summary>
    public string? Problem { get; set; }

    /// <summary>
    /// Why writes through this member do not complete: its disk, its link or the quorum. It is null while they do
    /// complete.
    /// </summary>
    public string? Stall { get; set; }

    /// <summary>Whether the member lacks the current value of some key, and has found no copy.</summary>
    public bool HasLostValues { get; set; }

    /// <summary>
    /// Whether the member's writes are stalled by its own disk. Such a stall is worth reporting even while there is no
    /// leader.
    /// </summary>
    public bool IsDiskStalled { get; set; }

    /// <summary>
    /// Whether the next committed write cannot be applied, because it needs a damaged value that has no copy.
    /// </summary>
    public bool ApplyLacksValue { get; set; }

    /// <summary>
    /// The log index at which this member's data was found to differ from that of others, or 0 if it was not.
    /// </summary>
    public long DiffersAt { get; set; }

    /// <summary>A sentence that names the versions of Loom whose data differs, or null.</summary>
    public string? VersionConflict { get; set; }

    /// <summary>Whether a member that did not respond may still have a good copy of the lost values.</summary>
    public bool CopiesMayBeLeft { get; set; }

    /// <summary>Why the member's log or applier is waiting for disk space, or null if neither is.</summary>
    public string? SpacePause { get; set; }

    /// <summary>Whether the member's data directory was deleted while it ran.</summary>
    public bool HasLostFiles { get; set; }

    /// <summary>Whether the member refuses puts because its keys fill its memory.</summary>
    public bool LacksMemory { get; set; }

    /// <inheritdoc cref="Raft.RaftNodeStatus.StateTooLarge"/>
    public string? StateTooLarge { get; set; }

    /// <summary>Why the member refuses puts for lack of disk space, or null if it does not.</summary>
    public string? SpaceRefusal { get; set; }

    /// <summary>
    /// What an operator should fix, in whole sentences, such as a certificate that expires or backups that fail.
    /// </summary>
    public IReadOnlyList<string> Warnings { get; set; } = [];

    /// <summary>The active alarms of the cluster, as applied here.</summary>
    public IReadOnlyList<ClusterAlarm> Alarms { get; set; } = [];

    /// <inheritdoc cref="LoomStatus.IsPausedAfterRestore"/>
    public bool IsPausedAfterRestore { get; set; }

    /// <summary>Which members of this member's list are in another cluster, as a text, or null if none is.</summary>
    public string? OtherCluster { get; set; }

    /// <summary>Which failures the cluster survives, as a text such as "You can lose any one datacenter."</summary>
    public string Placement { get; set; } = "";

    /// <summary>The cluster's placement goal, which is "majority" or "two-datacenters".</summary>
    public string PlacementGoal { get; set; } = "";

    /// <summary>What the autopilot is doing now, and why. Only the leader reports it.</summary>
    public string? Autopilot { get; set; }

    /// <summary>
    /// The id of the member that would take over from the leader. Only the leader reports it. It is 0 if no quorum
    /// would be left, or if that is not measured yet.
    /// </summary>
    public ulong SuccessorId { get; set; }

    /// <summary>
    /// How long writes would pause if the leader died silently now. It is set only together with
    /// <see cref="SuccessorId"/>.
    /// </summary>
    public long FailoverMilliseconds { get; set; }

    /// <summary>All members of the configuration, including this one.</summary>
    public IReadOnlyList<ClusterMember> Members { get; set; } = [];

    /// <summary>
    /// The member's activity, for the dashboard and the doctor. It is null in the response to a status call.
    /// </summary>
    public ActivityReport? Activity { get; set; }

    /// <summary>The part that only root may see. It is null unless the doctor has asked for it.</summary>
    public RootReport? Root { get; set; }
}

/// <summary>The progress of a snapshot that a member is receiving from another.</summary>
/// <param name="Bytes">The bytes that have arrived.</param>
/// <param name="EstimatedBytes">The estimated total size, or 0 if it is not known.</param>
internal sealed record CopyReport(long Bytes, long EstimatedBytes);

/// <summary>An active alarm.</summary>
/// <param name="Kind">NOSPACE, CORRUPT, LOWDISK or LOSTWRITES.</param>
/// <param name="MemberId">The id of the member that the alarm is about.</param>
/// <param name="Automatic">True if Loom raised the alarm, and it clears itself. Any other alarm stays until a call
/// disarms it.</param>
internal sealed record ClusterAlarm(string Kind, ulong MemberId, bool Automatic = false);
