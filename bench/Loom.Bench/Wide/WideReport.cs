using Loom.Bench.Cluster;
using Loom.Bench.Jobs;
using static System.FormattableString;

namespace Loom.Bench.Wide;

/// <summary>The text of bench/results/wide.md.</summary>
internal static class WideReport
{
    public static string Text(WideOptions options, IEnumerable<string> peers, List<Gap> gaps)
    {
        string[] lines =
        [
            $"`{options.CommandLine}`",
            "",
            Invariant($"Commit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}."),
            .. peers.Any() ? [$"The peers are {string.Join(", ", peers)}."] : (string[])[],
            "",
            "## The gaps, worst first",
            "",
            "CPU is that of the callers and all servers for one call, and time is how long a caller waits for it. A ratio divides Loom's figure by the peer's in the same round, so below 1 is good for Loom. Each figure is the median of the interleaved rounds. Loom gave the same answers as its peers.",
            "The CPU that .NET takes to optimize code is not counted. Rounds are *cold* if that was over a tenth of a side's CPU, so its code was not yet as fast as it gets. A longer `--warm-up` helps.",
            "",
            "| case | data | callers | interface | peer | CPU ratio | least to most | time ratio | Loom's CPU | peer's CPU | Loom's time | peer's time | rows | rounds |",
            "|---|---|---|---|---|---|---|---|---|---|---|---|---|---|",
            .. gaps.OrderByDescending(gap => gap.CpuRatio).Select(Row),
            "",
            "## The cases",
            "",
            "| case | what one call does |",
            "|---|---|",
            .. gaps.Select(gap => $"| {gap.Match.Case.Name} | {gap.Match.Case.Title} |").Distinct(),
            "",
            "| data | what it is |",
            "|---|---|",
            .. gaps.Select(gap => $"| {gap.Stage.Shape.Name} | {gap.Stage.Shape.Description} |").Distinct(),
            "",
            "## The setup",
            "",
            .. Setup(options),
        ];
        return string.Join('\n', lines) + "\n";
    }

    public static string Row(Gap gap)
    {
        string[] cells =
        [
            gap.Match.Case.Name,
            gap.Stage.Title,
            Invariant($"{gap.Match.Callers}"),
            gap.Loom.Label,
            gap.Match.Peer.Label,
            $"**{Digits(gap.CpuRatio)}**",
            $"{Digits(gap.CpuRatios.Min())} to {Digits(gap.CpuRatios.Max())}",
            Digits(gap.TimeRatio),
            Duration(gap.OfLoom(turn => turn.CpuPerCall)),
            Duration(gap.OfPeer(turn => turn.CpuPerCall)),
            Duration(gap.OfLoom(turn => turn.TimePerCall)),
            Duration(gap.OfPeer(turn => turn.TimePerCall)),
            gap.Match.Case.Writes || gap.Match.Case.IsSingleCall
                ? ""
                : Invariant($"{gap.OfLoom(turn => turn.Answers.Average(one => one.Rows)):N0}"),
            Invariant($"{gap.Rounds.Length}{(gap.IsCold ? ", cold" : "")}"),
        ];
        return $"| {string.Join(" | ", cells)} |";
    }

    private static string[] Setup(WideOptions options) =>
        [
            options.Members == 1
                ? "- Loom, PostgreSQL and etcd have one server each, which flushes each write."
                : $"- Loom, PostgreSQL and etcd have three servers each, and a write is flushed on two. The callers of Loom and etcd use {(options.AtFollower ? "a follower" : "the leader")}, and those of PostgreSQL its primary.",
            Invariant(
                $"- Loom's options are the defaults, except for {(options.HasReadLeases ? "read leases, " : "")}a quota of {LoomSettings.QuotaBytes >> 30} GiB and an election timeout of {LoomSettings.ElectionTimeout.TotalSeconds} s. Its reads are linearizable."
            ),
            "- Records have random `Guid` keys, an index on their time, and one on their owner. PostgreSQL stores their members as columns, and the lines of an invoice as `jsonb`.",
            $"- PostgreSQL runs with `{string.Join("` and `", PostgresServers.ForQueries)}`. Each caller of Npgsql keeps a connection with prepared statements. The vacuum that follows a write is not counted.",
            $"- With EF Core, each call takes a context from a pool, and Npgsql has {(options.NpgsqlSettings.Length == 0 ? "its default settings" : $"`{options.NpgsqlSettings}`")}.",
            "- Redis is one server that writes nothing to disk.",
        ];

    private static string Digits(double value) =>
        value switch
        {
            < 1 => Invariant($"{value:0.00}"),
            < 10 => Invariant($"{value:0.0#}"),
            < 100 => Invariant($"{value:0.0}"),
            _ => Invariant($"{value:N0}"),
        };

    private static string Duration(double seconds) =>
        seconds switch
        {
            < 1e-3 => $"{Digits(seconds * 1e6)} µs",
            < 1 => $"{Digits(seconds * 1e3)} ms",
            _ => $"{Digits(seconds)} s",
        };
}
