using Loom.Store.Diagnostics;

namespace Loom.Store.Inspection;

/// <summary>
/// What a member finds when it examines itself. It holds no key, value, user or secret: bug reports carry it.
/// </summary>
/// <remarks>
/// Members of different versions exchange these records as JSON, so fields are only added. They have setters, because
/// the generated reader drops the default of an <c>init</c> property that is absent.
/// </remarks>
internal sealed record MemberReport
{
    public string Version { get; set; } = "";

    /// <summary>By this member's own clock.</summary>
    public DateTimeOffset Time { get; set; }

    public StatusReport Status { get; set; } = new();

    /// <summary>Null: the file system did not respond; <see cref="DiskProblem"/> says why.</summary>
    public DiskReport? Disk { get; set; }

    public string? DiskProblem { get; set; }

    /// <summary>The first damage that a read or the scrub has found in the record files. Null: none.</summary>
    public string? RecordDamage { get; set; }

    /// <summary>How many recent flushes of the log <see cref="FlushMilliseconds"/> is the median of.</summary>
    public int Flushes { get; set; }

    public double FlushMilliseconds { get; set; }

    public ProcessReport Process { get; set; } = new();

    /// <summary>Of the last minute.</summary>
    public LoadReport Load { get; set; }

    /// <summary>One for each other member.</summary>
    public IReadOnlyList<LinkReport> Links { get; set; } = [];

    /// <summary>Of the peer port.</summary>
    public IReadOnlyList<CertificateReport> Certificates { get; set; } = [];

    /// <summary>Addresses of the peer port that other machines reach without a certificate.</summary>
    public IReadOnlyList<string> OpenPeerUrls { get; set; } = [];

    /// <summary>An import from etcd has begun, and has not finished.</summary>
    public bool IsImporting { get; set; }

    /// <summary>Why the scheduled backups fail. Null: they work, or there are none.</summary>
    public string? BackupProblem { get; set; }

    /// <summary>When the newest scheduled backup began. Null: there is none.</summary>
    public DateTimeOffset? LastBackup { get; set; }

    public double ElectionTimeoutMilliseconds { get; set; }

    public IReadOnlyList<string> PreferredDatacenters { get; set; } = [];

    /// <summary>By the names of <c>LoomOptions</c>.</summary>
    public SortedDictionary<string, string> Settings { get; set; } = [];
}

/// <summary>The part of a member's status that the doctor checks, or that a bug report needs.</summary>
internal sealed record StatusReport
{
    /// <summary>What it does now: leader, follower, candidate, standby, learner, forming, failed or stopped.</summary>
    public string Role { get; set; } = "";

    public long Term { get; set; }

    /// <summary>It knows a leader that has a quorum.</summary>
    public bool HasLeader { get; set; }

    /// <summary>It has heard no leader with a quorum for three election timeouts.</summary>
    public bool NoQuorum { get; set; }

    public long LastIndex { get; set; }

    public long CommitIndex { get; set; }

    public long AppliedIndex { get; set; }

    public long CheckpointIndex { get; set; }

    public string ApplyHash { get; set; } = "";

    public long Revision { get; set; }

    public long CompactRevision { get; set; }

    public long Epoch { get; set; }

    public int FeatureLevel { get; set; }

    /// <summary>The duration of a read lease; 0: the cluster has none.</summary>
    public double ReadLeaseMilliseconds { get; set; }

    public bool HoldsReadLease { get; set; }

    public long Keys { get; set; }

    /// <summary>Of keys, with their history.</summary>
    public long Versions { get; set; }

    public int Watches { get; set; }

    /// <summary>Those that this member feeds.</summary>
    public int Observers { get; set; }

    public long LogBytes { get; set; }

    public long SizeInUseBytes { get; set; }

    /// <summary>0: no limit.</summary>
    public long QuotaBytes { get; set; }

    /// <summary>The kinds of the active alarms that name this member: NOSPACE, CORRUPT, LOWDISK.</summary>
    public IReadOnlyList<string> OwnAlarms { get; set; } = [];

    /// <summary>The kinds of all active alarms.</summary>
    public IReadOnlyList<string> Alarms { get; set; } = [];

    /// <summary>Null: this member has no data yet, and cannot tell.</summary>
    public bool? UsersEnabled { get; set; }

    /// <summary>It receives the state of another member.</summary>
    public bool CopiesData { get; set; }

    /// <summary>The entry at which its data was found to differ from that of others; 0: none.</summary>
    public long DiffersAt { get; set; }

    /// <summary>Why its log or its applier waits for space.</summary>
    public string? Pause { get; set; }

    public string? Failure { get; set; }

    public string Placement { get; set; } = "";
}
