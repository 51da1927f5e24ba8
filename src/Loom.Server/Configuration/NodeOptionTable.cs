using Loom.Raft.Options;

namespace Loom.Server.Configuration;

/// <summary>
/// The default, bounds and help text of each option that only a node has, and an embedded store does not.
/// <see cref="ServeSettings"/> holds most of their values.
/// </summary>
internal static class NodeOptionTable
{
    public static TextOption ListenClientUrls { get; } =
        new(
            nameof(ListenClientUrls),
            "http://127.0.0.1:2379",
            "where to serve clients (gRPC and HTTP on one port); unix://PATH and unixs://PATH are Unix sockets"
        );

    public static TextOption BackupUrl { get; } =
        new(
            nameof(BackupUrl),
            "",
            "s3://BUCKET/PREFIX for the continuous backups, in place of a folder; members may share it"
        );

    public static RangeOption<int> MaxConcurrentStreams { get; } =
        new(nameof(MaxConcurrentStreams), int.MaxValue, OptionText.Count, "most streams per client connection")
        {
            Least = 1,
        };

    public static RangeOption<int> TracingSamplingRate { get; } =
        new(
            nameof(TracingSamplingRate),
            0,
            OptionText.Count,
            "calls in a million that are traced, beside those that a client traces"
        )
        {
            Most = 1_000_000,
        };

    public static RangeOption<TimeSpan> KeepAliveInterval { get; } =
        new(
            nameof(KeepAliveInterval),
            TimeSpan.FromHours(2),
            OptionText.Duration,
            "silence after which a client connection is pinged; 0: never"
        );

    public static RangeOption<TimeSpan> KeepAliveTimeout { get; } =
        new(
            nameof(KeepAliveTimeout),
            TimeSpan.FromSeconds(20),
            OptionText.Duration,
            "time after a ping until a silent connection is closed"
        );

    public static RangeOption<int> SelfSignedYears { get; } =
        new(
            nameof(SelfSignedYears),
            1,
            OptionText.Count,
            "years for which certificates of --auto-tls and --peer-auto-tls are good"
        )
        {
            Least = 1,
            Most = 100,
        };
}
