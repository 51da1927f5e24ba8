using Loom.Core.Model;
using Loom.Raft.Options;
using static Loom.Raft.Options.RaftOptionTable;
using static Loom.Store.Model.OptionTraits;

namespace Loom.Store.Model;

/// <summary>
/// The table of all options, with one row for each property of <see cref="LoomOptions"/>. Defaults, validation,
/// configuration keys, the node's flags, a member's reports and the documentation are all derived from
/// <see cref="All"/>. So a new option needs only its property and a row.
/// </summary>
internal static class StoreOptionTable
{
    // This must be a constant, because a public constant of LoomOptions has its value.
    public const int LargestRequestBytes = 12 << 20;

    /// <summary>The default quota in bytes, which applies when <see cref="LoomOptions.QuotaBytes"/> is 0.</summary>
    public const long UsualQuotaBytes = 2L << 30;

    // These entries have names, because other code needs their bounds.
    public static RangeOption<int> MaxRequestBytes { get; } =
        new(nameof(MaxRequestBytes), 1536 << 10, OptionText.Bytes, "largest request, in bytes")
        {
            Least = 1024,
            Most = LargestRequestBytes,
        };

    public static RangeOption<int> MaxTransactionOperations { get; } =
        new(
            nameof(MaxTransactionOperations),
            128,
            OptionText.Count,
            "most conditions or operations in a list of an etcd transaction"
        )
        {
            Least = 1,
            Most = OperationLimits.MaxEtcdOperations,
        };

    public static RangeOption<TimeSpan> AutoCompactionPeriod { get; } =
        new(
            nameof(AutoCompactionPeriod),
            TimeSpan.FromHours(24),
            OptionText.Duration,
            "history that automatic compaction keeps; 0: all"
        )
        {
            Least = TimeSpan.FromSeconds(1),
            MayBeZero = true,
        };

    public static IReadOnlyList<OptionRow> All { get; } =
    [
        Row(Name, o => o.Name, (o, v) => o.Name = v, "name"),
        Row(Datacenter, o => o.Datacenter, (o, v) => o.Datacenter = v, "datacenter", OwnParser),
        Row(DataDirectory, o => o.DataDirectory, (o, v) => o.DataDirectory = v, "data-dir"),
        Row(
            InitialCluster,
            o => o.InitialCluster,
            (o, v) => o.InitialCluster = v,
            "initial-cluster",
            OwnParser | OfMembership
        ),
        Row(JoinOnly, o => o.JoinOnly, (o, v) => o.JoinOnly = v, "initial-cluster-state", OwnParser | OfMembership),
        Row(
            new OptionEntry(
                nameof(LoomOptions.SingleMember),
                "false",
                "a cluster of one is intended; outside Development, AddLoom needs this, InitialCluster or Seeds"
            ),
            o => o.SingleMember,
            (o, v) => o.SingleMember = v
        ),
        Row(Seeds, o => o.Seeds, (o, v) => o.Seeds = v, "seeds", OwnParser),
        Row(
            new TextOption(
                nameof(LoomOptions.User),
                "",
                "user with the role root as whom an observer logs in, if it has no certificate"
            ),
            o => o.User,
            (o, v) => o.User = v,
            "observer-user"
        ),
        Row(
            new TextOption(nameof(LoomOptions.Password), "", "password of the observer's user"),
            o => o.Password,
            (o, v) => o.Password = v,
            "observer-password",
            Secret
        ),
        Row(ClusterToken, o => o.ClusterToken, (o, v) => o.ClusterToken = v, "initial-cluster-token", Secret),
        Row(
            ListenPeerUrls,
            o => o.ListenPeerUrls,
            (o, v) => o.ListenPeerUrls = v,
            "listen-peer-urls",
            OwnParser | OfMembership
        ),
        Row(PeerTls, o => o.PeerTls, (o, v) => o.PeerTls = v),
        Row(TrustedNetwork, o => o.TrustedNetwork, (o, v) => o.TrustedNetwork = v),
        Row(
            AdvertiseClientUrls,
            o => o.AdvertiseClientUrls,
            (o, v) => o.AdvertiseClientUrls = v,
            "advertise-client-urls",
            OwnParser | OfMembership
        ),
        Row(
            HeartbeatInterval,
            o => o.HeartbeatInterval,
            (o, v) => o.HeartbeatInterval = v,
            "heartbeat-interval",
            InMilliseconds | Alike
        ),
        Row(
            ElectionTimeout,
            o => o.ElectionTimeout,
            (o, v) => o.ElectionTimeout = v,
            "election-timeout",
            InMilliseconds | Alike
        ),
        Row(
            RaftOptionTable.PlacementGoal,
            o => o.PlacementGoal,
            (o, v) => o.PlacementGoal = v,
            "placement-goal",
            OwnParser | OfCluster
        ),
        Row(RequestTimeout, o => o.RequestTimeout, (o, v) => o.RequestTimeout = v),
        Row(
            AutopilotFailoverDelay,
            o => o.AutopilotFailoverDelay,
            (o, v) => o.AutopilotFailoverDelay = v,
            "autopilot-failover-delay",
            Alike | OfCluster
        ),
        Row(
            AutopilotRemovalDelay,
            o => o.AutopilotRemovalDelay,
            (o, v) => o.AutopilotRemovalDelay = v,
            "autopilot-removal-delay",
            Alike | OfCluster
        ),
        Row(LeaveOnStop, o => o.LeaveOnStop, (o, v) => o.LeaveOnStop = v, "leave-on-stop", OfMembership),
        Row(
            PreferredDatacenters,
            o => o.PreferredDatacenters,
            (o, v) => o.PreferredDatacenters = v,
            "preferred-datacenters",
            Alike | OfCluster
        ),
        Row(SnapshotCount, o => o.SnapshotCount, (o, v) => o.SnapshotCount = v, "snapshot-count"),
        Row(SnapshotCatchUpEntries, o => o.SnapshotCatchUpEntries, (o, v) => o.SnapshotCatchUpEntries = v),
        Row(SnapshotBytesPerSecond, o => o.SnapshotBytesPerSecond, (o, v) => o.SnapshotBytesPerSecond = v),
        Row(
            new OptionEntry(
                nameof(LoomOptions.ReadLeases),
                "false",
                "members that read take leases, and serve linearizable reads without the network; writes wait for them"
            ),
            o => o.ReadLeases,
            (o, v) => o.ReadLeases = v,
            "read-leases",
            OfCluster
        ),
        Row(
            new OptionEntry(
                nameof(LoomOptions.ReadLeasePrefixes),
                "empty",
                "turns read leases on for these key prefixes only, such as config/; writes of other keys wait for no holder"
            ),
            o => o.ReadLeasePrefixes,
            (o, v) => o.ReadLeasePrefixes = v,
            "read-lease-prefixes",
            OfCluster
        ),
        Row(MaxRequestBytes, o => o.MaxRequestBytes, (o, v) => o.MaxRequestBytes = v, "max-request-bytes", OwnParser),
        Row(
            MaxTransactionOperations,
            o => o.MaxTransactionOperations,
            (o, v) => o.MaxTransactionOperations = v,
            "max-txn-ops",
            OwnParser | Alike
        ),
        Row(
            new RangeOption<long>(
                nameof(LoomOptions.RecordMemoryBytes),
                64L << 20,
                OptionText.Bytes,
                "memory for the newest records, in bytes; older ones are read from disk"
            )
            {
                Least = 16 << 20,
            },
            o => o.RecordMemoryBytes,
            (o, v) => o.RecordMemoryBytes = v
        ),
        Row(
            new RangeOption<long>(
                nameof(LoomOptions.QuotaBytes),
                0,
                OptionText.Bytes,
                $"most bytes of keys, values and history; 0: {UsualQuotaBytes >> 30} GiB, negative: no limit"
            ),
            o => o.QuotaBytes,
            (o, v) => o.QuotaBytes = v,
            "quota-backend-bytes",
            InBytes | Alike | OfCluster
        ),
        Row(
            new RangeOption<long>(
                nameof(LoomOptions.MinFreeDiskBytes),
                64L << 20,
                OptionText.Bytes,
                "free bytes of the data directory's file system below which this member is short of disk; 0: do not look"
            )
            {
                Least = 0,
            },
            o => o.MinFreeDiskBytes,
            (o, v) => o.MinFreeDiskBytes = v,
            "min-free-disk-bytes",
            InBytes
        ),
        Row(
            new RangeOption<long>(
                nameof(LoomOptions.AuditRetentionBytes),
                0,
                OptionText.Bytes,
                "bytes of the audit feed that this member keeps; 0: it records nothing"
            )
            {
                Least = 1 << 20,
                MayBeZero = true,
            },
            o => o.AuditRetentionBytes,
            (o, v) => o.AuditRetentionBytes = v,
            "audit-retention-bytes",
            InBytes | KeepsFiles
        ),
        Row(
            AutoCompactionPeriod,
            o => o.AutoCompactionPeriod,
            (o, v) => o.AutoCompactionPeriod = v,
            "auto-compaction-retention",
            OwnParser | Alike | OfCluster
        ),
        Row(
            new RangeOption<long>(
                nameof(LoomOptions.AutoCompactionRevisions),
                0,
                OptionText.Count,
                "revisions that automatic compaction keeps, if no period is set; 0: all"
            )
            {
                Least = 0,
            },
            o => o.AutoCompactionRevisions,
            (o, v) => o.AutoCompactionRevisions = v,
            "auto-compaction-retention",
            OwnParser | Alike | OfCluster
        ),
        Row(
            new TextOption(
                nameof(LoomOptions.BackupDirectory),
                "",
                "folder of the continuous backups; members may share it"
            ),
            o => o.BackupDirectory,
            (o, v) => o.BackupDirectory = v,
            "backup-dir",
            KeepsFiles
        ),
        Row(
            new OptionEntry(
                nameof(LoomOptions.BackupStorage),
                "null",
                "another place for the continuous backups, such as a LoomS3Storage; only code can set it"
            ),
            o => o.BackupStorage,
            (o, v) => o.BackupStorage = v,
            "backup-url",
            OwnParser | KeepsFiles
        ),
        Row(
            new TextOption(
                nameof(LoomOptions.BackupKeyFile),
                "",
                "key file that encrypts the continuous backups; loom backup key makes one"
            ),
            o => o.BackupKeyFile,
            (o, v) => o.BackupKeyFile = v,
            "backup-key-file",
            KeepsFiles
        ),
        Row(
            new RangeOption<int>(
                nameof(LoomOptions.BackupKeepDays),
                7,
                OptionText.Count,
                "days for which any second can be restored from the archive"
            )
            {
                Least = 1,
                Most = 10_000,
            },
            o => o.BackupKeepDays,
            (o, v) => o.BackupKeepDays = v,
            "backup-keep-days",
            Alike | KeepsFiles
        ),
        Row(
            new TextOption(
                nameof(LoomOptions.RestoreFrom),
                "",
                "an archive or a backup, as a path or an s3:// URL, that fills a data directory without data at the start"
            ),
            o => o.RestoreFrom,
            (o, v) => o.RestoreFrom = v,
            "restore-from"
        ),
        Row(
            new TextOption(
                nameof(LoomOptions.RestoreAt),
                "",
                "the time whose state is restored from that archive, such as 2030-01-04T14:05:00Z; without it, the newest"
            ),
            o => o.RestoreAt,
            (o, v) => o.RestoreAt = v,
            "restore-at"
        ),
        Row(
            new OptionEntry(
                nameof(LoomOptions.RestoreWithErased),
                "false",
                "let that restore bring back values that a later loom erase has removed"
            ),
            o => o.RestoreWithErased,
            (o, v) => o.RestoreWithErased = v,
            "restore-with-erased"
        ),
        Row(
            new TextOption(
                nameof(LoomOptions.ReplacesCluster),
                "",
                "id of the lost cluster that the restored one replaces; without it, a restore makes a copy"
            ),
            o => o.ReplacesCluster,
            (o, v) => o.ReplacesCluster = v,
            "replaces"
        ),
        Row(
            new RangeOption<long>(
                nameof(LoomOptions.RestoreRevisionBump),
                LoomBackup.DefaultRevisionBump,
                OptionText.Count,
                "revisions by which that restore raises the revision"
            )
            {
                Least = 1,
                Most = long.MaxValue / 4,
            },
            o => o.RestoreRevisionBump,
            (o, v) => o.RestoreRevisionBump = v,
            "restore-bump-revision"
        ),
        Row(
            new OptionEntry(
                nameof(LoomOptions.IgnoreBackupsOf),
                "empty",
                "ids of the clusters beside whose backups an empty cluster may form"
            ),
            o => o.IgnoreBackupsOf,
            (o, v) => o.IgnoreBackupsOf = v,
            "ignore-backups-of"
        ),
        Row(
            new RangeOption<TimeSpan>(
                nameof(LoomOptions.DirectoryLockTimeout),
                TimeSpan.FromMinutes(2),
                OptionText.Duration,
                "how long a host waits for another process to release the data directory; 0: its start fails at once"
            )
            {
                Least = TimeSpan.FromMilliseconds(100),
                MayBeZero = true,
            },
            o => o.DirectoryLockTimeout,
            (o, v) => o.DirectoryLockTimeout = v
        ),
        Row(
            new RangeOption<TimeSpan>(
                nameof(LoomOptions.WatchProgressInterval),
                TimeSpan.FromMinutes(10),
                OptionText.Duration,
                "silence after which a watch that asked for progress is told"
            )
            {
                Least = TimeSpan.FromMilliseconds(100),
                Most = TimeSpan.FromDays(365),
            },
            o => o.WatchProgressInterval,
            (o, v) => o.WatchProgressInterval = v,
            "watch-progress-notify-interval"
        ),
        Row(
            new RangeOption<TimeSpan>(
                nameof(LoomOptions.AuthTokenTimeToLive),
                TimeSpan.FromMinutes(5),
                OptionText.Duration,
                "time after its last use in which a token ends"
            )
            {
                Least = TimeSpan.FromSeconds(1),
                Most = TimeSpan.FromDays(365),
            },
            o => o.AuthTokenTimeToLive,
            (o, v) => o.AuthTokenTimeToLive = v,
            "auth-token-ttl",
            InSeconds | Alike
        ),
        Row(
            new RangeOption<int>(
                nameof(LoomOptions.PasswordCost),
                10,
                OptionText.Count,
                "cost of hashing a password; each more doubles the time"
            )
            {
                Least = 4,
                Most = 31,
            },
            o => o.PasswordCost,
            (o, v) => o.PasswordCost = v,
            "bcrypt-cost"
        ),
    ];

    private static OptionRow<T> Row<T>(
        OptionEntry entry,
        Func<LoomOptions, T> get,
        Action<LoomOptions, T> set,
        string? flag = null,
        OptionTraits traits = None
    ) => new(entry, get, set, flag, traits);
}
