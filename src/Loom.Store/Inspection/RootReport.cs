using Loom.Raft.Model;
using Loom.Store.Diagnostics;

namespace Loom.Store.Inspection;

/// <summary>The part of a <see cref="MemberReport"/> that only root may see: paths, settings, certificates and probes.</summary>
internal sealed record RootReport
{
    /// <summary>By this member's own clock.</summary>
    public DateTimeOffset Time { get; set; }

    public long CheckpointIndex { get; set; }

    /// <summary>Of keys, with their history.</summary>
    public long Versions { get; set; }

    /// <summary>How many of the bytes in use are history, which gives way to the quota by itself.</summary>
    public long HistoryBytes { get; set; }

    public int Leases { get; set; }

    /// <summary>How much of the limit of leases is used. At 1, puts with a time to live are refused.</summary>
    public double LeaseShare { get; set; }

    /// <summary>Null: this member has no data yet, and cannot tell.</summary>
    public bool? UsersEnabled { get; set; }

    /// <summary>The entry at which its data was found to differ from that of others; 0: none.</summary>
    public long DiffersAt { get; set; }

    /// <summary>Null: the file system did not respond; <see cref="DiskProblem"/> says why.</summary>
    public DiskReport? Disk { get; set; }

    public string? DiskProblem { get; set; }

    /// <summary>Damaged records that the member has repaired.</summary>
    public long RepairedRecords { get; set; }

    /// <summary>Names the keys whose values are damaged, and have no good copy. Null: none.</summary>
    public string? LostValues { get; set; }

    /// <summary>The same for values that later writes have replaced or deleted.</summary>
    public string? LostHistory { get; set; }

    /// <summary>A member that was not reached may have a good copy of them.</summary>
    public bool CopiesMayBeLeft { get; set; }

    /// <summary>How many recent flushes of the log <see cref="FlushMilliseconds"/> is the median of.</summary>
    public int Flushes { get; set; }

    public double FlushMilliseconds { get; set; }

    /// <summary>The member's stall is one of its own disk, so it is worth naming also while there is no leader.</summary>
    public bool IsDiskStalled { get; set; }

    public ProcessReport Process { get; set; } = new();

    /// <summary>Of the last minute.</summary>
    public LoadReport Load { get; set; }

    /// <summary>The source of most writes through this member, if it sends 1,000 a second or more. Otherwise it is null.</summary>
    public Tracing.WriterReport? TopWriter { get; set; }

    /// <summary>The revision that the cluster has asked to erase, while this member has not finished. Otherwise it is 0.</summary>
    public long PendingErase { get; set; }

    /// <summary>A caller has read a backup from this member in the last week, as a script of the operator would.</summary>
    public bool GaveBackup { get; set; }

    /// <summary>One for each other member.</summary>
    public IReadOnlyList<LinkReport> Links { get; set; } = [];

    /// <summary>The next committed write needs a value that has no copy.</summary>
    public bool ApplyLacksValue { get; set; }

    /// <summary>The member knows no date of the cluster, so its workers wait.</summary>
    public bool LacksDate { get; set; }

    /// <summary>Of the observers that it feeds.</summary>
    public IReadOnlyList<ObserverClockReport> ObserverClocks { get; set; } = [];

    /// <summary>Those of them that had writes which the cluster has lost.</summary>
    public IReadOnlyList<NewerObserver> NewerObservers { get; set; } = [];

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

    /// <summary>That backup holds no key.</summary>
    public bool IsLastBackupEmpty { get; set; }

    public double ElectionTimeoutMilliseconds { get; set; }

    public IReadOnlyList<string> PreferredDatacenters { get; set; } = [];

    /// <summary>By the names of <c>LoomOptions</c>.</summary>
    public SortedDictionary<string, string> Settings { get; set; } = [];

    /// <summary>Null: it has no client port.</summary>
    public PortReport? Port { get; set; }
}

/// <summary>What a member knows of its client port.</summary>
internal sealed record PortReport
{
    /// <summary>Addresses that other machines reach without a certificate.</summary>
    public IReadOnlyList<string> OpenUrls { get; set; } = [];

    public IReadOnlyList<CertificateReport> Certificates { get; set; } = [];

    /// <summary>By the names of the flags.</summary>
    public SortedDictionary<string, string> Settings { get; set; } = [];
}
