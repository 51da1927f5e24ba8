using Loom.Raft;
using Loom.Store.Model;

namespace Loom.Administration;

/// <summary>
/// The state of one replica at one moment: its role, its leader, its size and its problems. The object does not change,
/// so read <see cref="ILoomReplica.Status"/> again for newer values.
/// </summary>
public sealed record LoomStatus
{
    /// <summary>Creates an empty status, for deserialization and for tests.</summary>
    public LoomStatus()
        : this(new RaftNodeStatus(), Configuration.Empty) { }

    // The server reads a status for many of its calls, so the properties that describe members are made on demand.
    internal LoomStatus(RaftNodeStatus raft, Configuration configuration)
    {
        Raft = raft;
        Configuration = configuration;
        Listed = raft.Listed ?? configuration;
        ClusterId = raft.ClusterId;
        MemberId = raft.MemberId;
        Role = raft.Role;
        HasQuorum =
            raft
                is {
                    Failure: null,
                    NoQuorum: false,
                    Role: not (ReplicaRole.Forming or ReplicaRole.Stopped or ReplicaRole.Failed)
                };
        ObserverCount = raft.Observers;
        SnapshotDownload = raft.Snapshot;
        Problem = raft.Problem;
        Failure = raft.Failure;
    }

    /// <summary>
    /// The id of the cluster, or 0 until the cluster has formed. A restore from a backup makes a cluster with a new id.
    /// </summary>
    public ulong ClusterId { get; init; }

    /// <summary>The id of this replica.</summary>
    public MemberId MemberId { get; init; }

    /// <summary>What this replica is doing, such as leading, following, or waiting for its cluster to form.</summary>
    public ReplicaRole Role { get; init; }

    /// <summary>
    /// Whether this replica is the leader, as far as it knows. A leader that was cut off learns of its successor late,
    /// so use a lock or an election for work that only one process may do.
    /// </summary>
    public bool IsLeader => Role == ReplicaRole.Leader;

    /// <summary>The leader of the cluster, or null if this replica knows of none, as during an election.</summary>
    public LoomMember? Leader
    {
        get => field ?? Find(Raft.Leader);
        init;
    }

    /// <summary>
    /// Whether this replica is running and was recently in contact with a leader that has a quorum. It stays true
    /// during an ordinary election, and becomes false after three election timeouts without such a leader.
    /// </summary>
    public bool HasQuorum { get; init; }

    /// <summary>
    /// The members that the leader cannot count on, because they are unreachable, cannot write, or lag by more than an
    /// election timeout. The list is also empty while no leader is known.
    /// </summary>
    public IReadOnlyList<LoomMember> MissingMembers
    {
        get => field ?? [.. Raft.MissingMembers.Select(Find).OfType<LoomMember>()];
        init;
    }

    /// <summary>
    /// Which further failures the cluster survives, as text for people, such as "You can lose any one datacenter." It
    /// is empty until the cluster has formed.
    /// </summary>
    public string FaultTolerance { get; init; } = "";

    /// <summary>
    /// The member from which this observer gets its data. It is null on a member, and while an observer looks for a
    /// source.
    /// </summary>
    public LoomMember? Source
    {
        get => field ?? Find(Raft.Source);
        init;
    }

    /// <summary>How many observers get their data from this member.</summary>
    public int ObserverCount { get; init; }

    /// <summary>
    /// The progress of the snapshot that this replica is downloading to catch up, or null if it downloads none.
    /// </summary>
    public SnapshotProgress? SnapshotDownload { get; init; }

    /// <summary>
    /// What keeps this replica from taking part in its cluster, such as a wrong token or members that have not started.
    /// It is text for people, or null if there is no such problem.
    /// </summary>
    public string? Problem { get; init; }

    /// <summary>
    /// The error that put this replica into the role <see cref="ReplicaRole.Failed"/>, or null if it has not failed.
    /// </summary>
    public string? Failure { get; init; }

    /// <summary>
    /// What an operator should fix while this member still works, as text for people. Examples are a peer certificate
    /// that expires within 30 days, and backups that fail.
    /// </summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>
    /// The active alarms of all members, as far as this replica has applied them, sorted by kind and member.
    /// </summary>
    public IReadOnlyList<Alarm> Alarms { get; init; } = [];

    /// <summary>The newest revision that this replica has applied. Other members may be ahead.</summary>
    public Revision Revision { get; init; }

    /// <summary>
    /// The revision before which history was discarded. Its number is -1 if the store was never compacted.
    /// </summary>
    public Revision CompactRevision { get; init; } = new(-1);

    /// <summary>The first whole second that this replica's history reaches, or null if it has no dated write.</summary>
    internal DateTimeOffset? HistorySince { get; init; }

    /// <summary>
    /// A number that grows each time the data is restored into a new cluster. Do not compare revisions of different
    /// epochs, because the same number can stand for different writes.
    /// </summary>
    public long Epoch { get; init; }

    /// <summary>The id of the cluster of which this one is a restored copy, or 0.</summary>
    internal ulong CopyOf { get; init; }

    /// <summary>
    /// Whether all queues, schedules and subscriptions are paused, because the cluster was restored or recovered. They
    /// could repeat work, so they wait for <c>loom resume</c> or <c>ILoomMaintenance.ResumeAfterRestoreAsync</c>.
    /// </summary>
    public bool IsPausedAfterRestore { get; init; }

    /// <summary>How many keys exist.</summary>
    public long KeyCount { get; init; }

    /// <summary>
    /// How many versions of keys are kept, including deletions. All beyond <see cref="KeyCount"/> are history.
    /// </summary>
    public long VersionCount { get; init; }

    /// <summary>How many watches are open on this replica.</summary>
    public int WatchCount { get; init; }

    /// <summary>
    /// The bytes that stored versions occupy, including compacted ones whose space has not been reclaimed yet.
    /// </summary>
    public long SizeBytes { get; init; }

    /// <summary>
    /// The bytes of the versions that are not compacted. This is the size that counts against <see cref="QuotaBytes"/>.
    /// </summary>
    public long SizeInUseBytes { get; init; }

    /// <summary>The part of <see cref="SizeInUseBytes"/> that is not history.</summary>
    internal long LiveBytes { get; init; }

    /// <summary>How many old versions and tombstones the memory can keep beside the live keys.</summary>
    internal long SpareVersions { get; init; }

    /// <summary>Whether this member has compacted the cluster's history in the last day, because its memory was short.</summary>
    internal bool CutsHistory { get; init; }

    /// <summary>The state of the continuous backups, or null if this replica has no place for them.</summary>
    internal ArchiveStatus? Archive { get; init; }

    /// <summary>
    /// The limit of <see cref="SizeInUseBytes"/> at which puts are refused, or 0 if there is no limit.
    /// </summary>
    public long QuotaBytes { get; init; }

    /// <summary>The free bytes of the file system that holds the data directory, or -1 if they are not known.</summary>
    public long DiskFreeBytes { get; init; } = -1;

    /// <summary>
    /// Why this member refuses puts with <see cref="LoomErrorCode.NoSpace"/> because disks are nearly full, or null if
    /// disks are no obstacle. One of the <see cref="Alarms"/> may refuse puts too.
    /// </summary>
    public string? LowDiskReason { get; init; }

    /// <summary>Whether this replica refuses puts because its keys fill its memory.</summary>
    internal bool LacksMemory { get; init; }

    /// <summary>The full status of the Raft engine, for Loom's own server and tests.</summary>
    internal RaftNodeStatus Raft { get; }

    /// <summary>The members, datacenters and roles that this replica currently uses.</summary>
    internal Configuration Configuration { get; init; }

    /// <inheritdoc cref="RaftNodeStatus.Listed"/>
    internal Configuration Listed { get; init; }

    /// <summary>The damaged records of this replica.</summary>
    internal DamageReport Damage { get; init; } = DamageReport.None;

    private LoomMember? Find(MemberId id) => Listed.Find(id) is { } member ? LoomMember.Of(member) : null;
}
