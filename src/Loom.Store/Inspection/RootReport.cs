using Loom.Store.Diagnostics;
using Loom.Store.Model;

namespace Loom.Store.Inspection;

/// <summary>
/// The part of a <see cref="MemberReport"/> that only root may see: paths, settings, certificates and probes.
/// </summary>
internal sealed record RootReport
{
    /// <summary>When the report was made, by this member's own clock.</summary>
    public DateTimeOffset Time { get; set; }

    public long CheckpointIndex { get; set; }

    /// <summary>The number of versions of keys that the member keeps, including their history.</summary>
    public long Versions { get; set; }

    public int Leases { get; set; }

    /// <summary>How much of the limit of leases is used. At 1, puts with a time to live are refused.</summary>
    public double LeaseShare { get; set; }

    /// <summary>The user whose indexes and shapes take the most. It is empty for callers without a login.</summary>
    public string CatalogOwner { get; set; } = "";

    /// <summary>How much of that user's room for indexes and shapes is used. At 1, new ones are refused.</summary>
    public double CatalogShare { get; set; }

    /// <summary>Whether authentication is enabled, or null if this member has no data yet and cannot tell.</summary>
    public bool? UsersEnabled { get; set; }

    /// <summary>
    /// The report on the data directory's file system. It is null if that did not respond, and
    /// <see cref="DiskProblem"/> then says why.
    /// </summary>
    public DiskReport? Disk { get; set; }

    public string? DiskProblem { get; set; }

    /// <summary>The number of damaged records that the member has repaired.</summary>
    public long RepairedRecords { get; set; }

    /// <summary>
    /// A text that names the keys whose current values are damaged and have no good copy, or null if there are none.
    /// </summary>
    public string? LostValues { get; set; }

    /// <summary>
    /// A text that names the old versions of keys that are damaged and have no good copy, or null if there are none.
    /// </summary>
    public string? LostHistory { get; set; }

    /// <summary>How many recent flushes of the log <see cref="FlushMilliseconds"/> is the median of.</summary>
    public int Flushes { get; set; }

    public double FlushMilliseconds { get; set; }

    public ProcessReport Process { get; set; } = new();

    /// <summary>The member's reads and writes in the last minute.</summary>
    public LoadReport Load { get; set; }

    /// <summary>
    /// The source of the most writes through this member, if it may be flooding the cluster. That takes 100 writes a
    /// second from a user, or 1,000 from a caller without a name. Otherwise it is null.
    /// </summary>
    public Tracing.WriterReport? TopWriter { get; set; }

    /// <summary>
    /// The revision up to which the cluster has asked to erase, or 0 if this member has no erase to finish.
    /// </summary>
    public long PendingErase { get; set; }

    /// <summary>
    /// Whether a caller has read a backup from this member in the last week, as an operator's backup script would.
    /// </summary>
    public bool GaveBackup { get; set; }

    /// <summary>The links from this member to each other member.</summary>
    public IReadOnlyList<LinkReport> Links { get; set; } = [];

    /// <summary>Whether the member does not know the cluster's agreed date, so that timed work on it waits.</summary>
    public bool LacksDate { get; set; }

    /// <summary>The clocks of the observers that this member feeds, for those that are furthest off.</summary>
    public IReadOnlyList<ObserverClockReport> ObserverClocks { get; set; } = [];

    /// <summary>The names of the observers that have asked this member, and have writes which the cluster has lost.</summary>
    public IReadOnlyList<string> NewerObservers { get; set; } = [];

    /// <summary>The certificates of the peer port.</summary>
    public IReadOnlyList<CertificateReport> Certificates { get; set; } = [];

    /// <summary>The URLs of the peer port that other machines can reach without a certificate.</summary>
    public IReadOnlyList<string> OpenPeerUrls { get; set; } = [];

    /// <summary>Whether an import from etcd has started and not finished.</summary>
    public bool IsImporting { get; set; }

    /// <summary>The state of the continuous backups, or null if the member has no place for them.</summary>
    public ArchiveStatus? Archive { get; set; }

    public double ElectionTimeoutMilliseconds { get; set; }

    public IReadOnlyList<string> PreferredDatacenters { get; set; } = [];

    /// <summary>The values of the member's options, by their names in <c>LoomOptions</c>.</summary>
    public SortedDictionary<string, string> Settings { get; set; } = [];

    /// <summary>The report on the client port, or null if the member has none.</summary>
    public PortReport? Port { get; set; }
}

/// <summary>What a member knows of its client port.</summary>
internal sealed record PortReport
{
    /// <summary>The URLs of the client port that other machines can reach without a certificate.</summary>
    public IReadOnlyList<string> OpenUrls { get; set; } = [];

    public IReadOnlyList<CertificateReport> Certificates { get; set; } = [];

    /// <summary>The settings of the client port, by the names of their flags.</summary>
    public SortedDictionary<string, string> Settings { get; set; } = [];
}
