using System.Text.Json.Serialization;

namespace Loom.Store.Inspection;

/// <summary>
/// The state of one member, as <c>loom status</c>, <c>loom doctor</c> and the dashboard show it (decision 0043).
/// It holds no key, value, user or secret: bug reports carry it.
/// </summary>
/// <remarks>
/// Each caller of the status gets the properties here, but for <see cref="Activity"/> and <see cref="Root"/>. A member
/// without a state admits callers that have no token.
/// Members of different versions exchange these records as JSON, so fields are only added. They have setters, because
/// the generated reader drops the default of an <c>init</c> property that is absent.
/// </remarks>
internal sealed record MemberReport
{
    /// <summary>0: the cluster has not formed.</summary>
    public ulong ClusterId { get; set; }

    public ulong MemberId { get; set; }

    public string Name { get; set; } = "";

    public string Version { get; set; } = "";

    /// <summary>What it does now: leader, follower, candidate, standby, learner, observer, forming, failed or stopped.</summary>
    public string Role { get; set; } = "";

    public long Term { get; set; }

    /// <summary>0: no leader is known.</summary>
    public ulong LeaderId { get; set; }

    /// <summary>It has heard no leader with a quorum for three election timeouts.</summary>
    public bool NoQuorum { get; set; }

    /// <summary>It knows a leader that has a quorum.</summary>
    [JsonIgnore]
    public bool HasLeader => LeaderId != 0 && !NoQuorum;

    /// <summary>Its cluster has committed entries, and it has the state of none of them.</summary>
    [JsonIgnore]
    public bool LacksState => AppliedIndex == 0 && CommitIndex > 0;

    public long LastIndex { get; set; }

    public long CommitIndex { get; set; }

    public long AppliedIndex { get; set; }

    /// <summary>In hexadecimal. It is equal on all replicas at one applied index.</summary>
    public string ApplyHash { get; set; } = "";

    public long Revision { get; set; }

    public long CompactRevision { get; set; }

    public long Epoch { get; set; }

    public int FeatureLevel { get; set; }

    public long Keys { get; set; }

    public long LogBytes { get; set; }

    public long SizeBytes { get; set; }

    public long SizeInUseBytes { get; set; }

    /// <summary>0: no limit.</summary>
    public long QuotaBytes { get; set; }

    /// <summary>-1: not known.</summary>
    public long DiskFreeBytes { get; set; }

    /// <summary>The duration of a read lease; 0: the cluster has none.</summary>
    public long ReadLeaseMilliseconds { get; set; }

    /// <summary>The key prefixes that read leases cover, with commas. It is empty if they cover all keys.</summary>
    public string ReadLeasePrefixes { get; set; } = "";

    public bool HoldsReadLease { get; set; }

    /// <summary>Linearizable reads by its read lease.</summary>
    public long LocalReadsLastMinute { get; set; }

    /// <summary>Linearizable reads through the leader.</summary>
    public long LeaderReadsLastMinute { get; set; }

    /// <summary>How many observers this member feeds.</summary>
    public int Observers { get; set; }

    /// <summary>The newest feature level that all of these observers speak; 0: there is none.</summary>
    public int ObserverLevel { get; set; }

    /// <summary>The cluster of an observer that this member refuses, because it does not continue it. 0: there is none.</summary>
    public ulong RefusedClusterId { get; set; }

    /// <summary>An observer is not among the <see cref="Members"/>, and knows nothing of their connections.</summary>
    public bool IsObserver { get; set; }

    /// <summary>Of an observer: the member that feeds it. 0: it has none now.</summary>
    public ulong SourceId { get; set; }

    /// <summary>Null: it receives no state of another member now.</summary>
    public CopyReport? Copy { get; set; }

    /// <summary>Why it has failed.</summary>
    public string? Failure { get; set; }

    /// <summary>What keeps it from forming a cluster, or from taking part in one.</summary>
    public string? Problem { get; set; }

    /// <summary>Why writes through it do not complete: its disk, its link or the quorum. It is null while they do.</summary>
    public string? Stall { get; set; }

    /// <summary>It lacks the present value of a key, and has found no copy.</summary>
    public bool HasLostValues { get; set; }

    /// <summary>Why it refuses puts for the sake of disks.</summary>
    public string? SpaceRefusal { get; set; }

    /// <summary>What an operator should mend, in whole sentences: a certificate that expires, backups that fail.</summary>
    public IReadOnlyList<string> Warnings { get; set; } = [];

    /// <summary>The active alarms of the cluster, as applied here.</summary>
    public IReadOnlyList<ClusterAlarm> Alarms { get; set; } = [];

    /// <summary>What may be lost: "You can lose any one datacenter."</summary>
    public string Placement { get; set; } = "";

    /// <summary>"majority" or "two-datacenters".</summary>
    public string PlacementGoal { get; set; } = "";

    /// <summary>On the leader: what the autopilot does now, and why.</summary>
    public string? Autopilot { get; set; }

    /// <summary>On the leader: the member that would take over from it. 0: no quorum would be left, or that is not measured yet.</summary>
    public ulong SuccessorId { get; set; }

    /// <summary>With a <see cref="SuccessorId"/>: how long writes would pause if the leader died in silence now.</summary>
    public long FailoverMilliseconds { get; set; }

    /// <summary>Each member of the configuration, this one too.</summary>
    public IReadOnlyList<ClusterMember> Members { get; set; } = [];

    /// <summary>For the dashboard and the doctor. Null in the response to the call of the status.</summary>
    public ActivityReport? Activity { get; set; }

    /// <summary>For root only. Null unless the doctor has asked.</summary>
    public RootReport? Root { get; set; }
}

/// <summary>The state of another member, while it arrives.</summary>
/// <param name="Bytes">What has arrived.</param>
/// <param name="EstimatedBytes">About how much there is; 0: not known.</param>
internal sealed record CopyReport(long Bytes, long EstimatedBytes);

/// <summary>An active alarm.</summary>
/// <param name="Kind">NOSPACE, CORRUPT, LOWDISK or LOSTWRITES.</param>
/// <param name="MemberId">The member that it names.</param>
/// <param name="Automatic">The member raised it, and it clears itself. Any other stays until a call disarms it.</param>
internal sealed record ClusterAlarm(string Kind, ulong MemberId, bool Automatic = false);
