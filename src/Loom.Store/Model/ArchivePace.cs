namespace Loom.Store.Model;

/// <summary>The times and sizes by which the archive is written. Only tests change them.</summary>
internal sealed record ArchivePace
{
    /// <summary>The time between two pieces while there are writes.</summary>
    public TimeSpan Round { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The size below which the log is no reason for a new base, because its replay takes less than a minute.</summary>
    public long MinLogBytes { get; init; } = 32 << 20;

    /// <summary>The length of a day of retention, in seconds.</summary>
    public long DaySeconds { get; init; } = 86_400;

    /// <summary>The time between two pieces of an idle cluster, which only say that the archive is complete.</summary>
    public TimeSpan Idle => 10 * Round;

    /// <summary>The time without a piece that shows that a cluster no longer runs.</summary>
    public TimeSpan Silence => 15 * Round;

    /// <summary>The time between two checks of the files, each with a merge and with retention.</summary>
    public TimeSpan Upkeep => UpkeepRounds * Round;

    public int UpkeepRounds { get; init; } = 30;

    /// <summary>The time without progress after which a part of the upkeep counts as hanging.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>The number of files above which the operator is warned.</summary>
    public int ManyFiles { get; init; } = 500_000;
}
