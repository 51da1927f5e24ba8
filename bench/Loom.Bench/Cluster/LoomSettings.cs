using static System.FormattableString;

namespace Loom.Bench.Cluster;

/// <summary>The two options in which the members of long runs differ from the defaults, for the library and for the node.</summary>
internal static class LoomSettings
{
    /// <summary>Every write leaves history, so a long run would reach the default quota. PostgreSQL has none.</summary>
    public const long QuotaBytes = 64L << 30;

    /// <summary>The callers keep all cores busy, and an election in the middle of a turn would spoil it.</summary>
    public static readonly TimeSpan ElectionTimeout = TimeSpan.FromSeconds(5);

    public static string[] Flags =>
        [
            "--quota-backend-bytes",
            Invariant($"{QuotaBytes}"),
            "--election-timeout",
            Invariant($"{ElectionTimeout.TotalMilliseconds}"),
        ];

    public static void Apply(LoomOptions options)
    {
        options.QuotaBytes = QuotaBytes;
        options.ElectionTimeout = ElectionTimeout;
    }
}
