using Loom.Raft.Options;

namespace Loom.Store.Options;

/// <summary>The options that <c>LoomOptions</c> has beside those of a member (<see cref="RaftOptionTable"/>).</summary>
internal static class StoreOptionTable
{
    // Constants, because LoomOptions makes them public.
    public const int LargestRequestBytes = 12 << 20;
    public const int MostTransactionOperations = 10_000;

    /// <summary>What a <see cref="QuotaBytes"/> of 0 stands for.</summary>
    public const long UsualQuotaBytes = 2L << 30;

    public static OptionEntry ReadLeases { get; } =
        new(
            nameof(ReadLeases),
            "false",
            "members that read take leases, and serve linearizable reads without the network; writes wait for them"
        );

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
            "most conditions or operations in a list of a transaction"
        )
        {
            Least = 1,
            Most = MostTransactionOperations,
        };

    public static RangeOption<long> RecordMemoryBytes { get; } =
        new(
            nameof(RecordMemoryBytes),
            64L << 20,
            OptionText.Bytes,
            "memory for the newest records, in bytes; older ones are read from disk"
        )
        {
            Least = 16 << 20,
        };

    public static RangeOption<long> QuotaBytes { get; } =
        new(
            nameof(QuotaBytes),
            0,
            OptionText.Bytes,
            $"most bytes of keys, values and history; 0: {UsualQuotaBytes >> 30} GiB, negative: no limit"
        );

    public static RangeOption<long> MinFreeDiskBytes { get; } =
        new(
            nameof(MinFreeDiskBytes),
            64L << 20,
            OptionText.Bytes,
            "free bytes of the data directory's file system below which this member is short of disk; 0: do not look"
        )
        {
            Least = 0,
        };

    public static RangeOption<long> AuditRetentionBytes { get; } =
        new(
            nameof(AuditRetentionBytes),
            0,
            OptionText.Bytes,
            "bytes of the audit feed that this member keeps; 0: it records nothing"
        )
        {
            Least = 1 << 20,
            MayBeZero = true,
        };

    public static RangeOption<TimeSpan> AutoCompactionPeriod { get; } =
        new(
            nameof(AutoCompactionPeriod),
            TimeSpan.FromHours(1),
            OptionText.Duration,
            "history that automatic compaction keeps; 0: all"
        )
        {
            Least = TimeSpan.FromSeconds(1),
            MayBeZero = true,
        };

    public static RangeOption<long> AutoCompactionRevisions { get; } =
        new(
            nameof(AutoCompactionRevisions),
            0,
            OptionText.Count,
            "revisions that automatic compaction keeps, if no period is set; 0: all"
        )
        {
            Least = 0,
        };

    public static TextOption BackupSchedule { get; } =
        new(
            nameof(BackupSchedule),
            "",
            "when this member writes a backup: an interval such as 6h, or a cron expression in UTC"
        );

    public static TextOption BackupDirectory { get; } =
        new(nameof(BackupDirectory), "", "folder of the scheduled backups; members may share it");

    public static OptionEntry BackupStorage { get; } =
        new(
            nameof(BackupStorage),
            "null",
            "another place for the scheduled backups, such as a LoomS3Storage; only code can set it"
        );

    public static TextOption BackupKeyFile { get; } =
        new(nameof(BackupKeyFile), "", "key file that encrypts the scheduled backups; loom backup key makes one");

    public static RangeOption<int> BackupKeep { get; } =
        new(nameof(BackupKeep), 7, OptionText.Count, "how many of its newest scheduled backups this member keeps")
        {
            Least = 1,
            Most = 10_000,
        };

    public static RangeOption<int> BackupKeepDays { get; } =
        new(
            nameof(BackupKeepDays),
            0,
            OptionText.Count,
            "this member also keeps the newest backup of each of so many days"
        )
        {
            Least = 0,
            Most = 10_000,
        };

    public static RangeOption<TimeSpan> DirectoryLockTimeout { get; } =
        new(
            nameof(DirectoryLockTimeout),
            TimeSpan.FromMinutes(2),
            OptionText.Duration,
            "how long a host waits for another process to release the data directory; 0: its start fails at once"
        )
        {
            Least = TimeSpan.FromMilliseconds(100),
            MayBeZero = true,
        };

    public static RangeOption<TimeSpan> WatchProgressInterval { get; } =
        new(
            nameof(WatchProgressInterval),
            TimeSpan.FromMinutes(10),
            OptionText.Duration,
            "silence after which a watch that asked for progress is told"
        )
        {
            Least = TimeSpan.FromMilliseconds(100),
            Most = TimeSpan.FromDays(365),
        };

    public static RangeOption<TimeSpan> AuthTokenTimeToLive { get; } =
        new(
            nameof(AuthTokenTimeToLive),
            TimeSpan.FromMinutes(5),
            OptionText.Duration,
            "time after its last use in which a token ends"
        )
        {
            Least = TimeSpan.FromSeconds(1),
            Most = TimeSpan.FromDays(365),
        };

    public static RangeOption<int> PasswordCost { get; } =
        new(nameof(PasswordCost), 10, OptionText.Count, "cost of hashing a password; each more doubles the time")
        {
            Least = 4,
            Most = 31,
        };
}
