using System.Diagnostics;
using System.Globalization;
using System.Text;

namespace Loom.Bench.Cluster;

/// <summary>The page of a run, and the table of <c>cluster</c>, whose ratios are to a peer of the same run.</summary>
internal static class Report
{
    /// <summary>Prints the page, and writes it to <paramref name="output"/> with the extension md.</summary>
    public static async Task WriteAsync(string output, string page, CancellationToken token)
    {
        Console.WriteLine(page);
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(output))!);
        await File.WriteAllTextAsync(output + ".md", page, token);
    }

    public static string Machine() =>
        $"{Environment.ProcessorCount} cores shared by servers and client, {Environment.OSVersion}, .NET {Environment.Version}";

    public static string Commit()
    {
        try
        {
            using Process git = Process.Start(
                new ProcessStartInfo("git", "rev-parse --short HEAD") { RedirectStandardOutput = true }
            )!;
            return git.StandardOutput.ReadToEnd().Trim();
        }
        catch (System.ComponentModel.Win32Exception)
        {
            return "unknown";
        }
    }

    /// <summary>For each peer and cell, the round in the middle by throughput.</summary>
    public static LoadResult[] Medians(IEnumerable<LoadResult> rounds) =>
        [
            .. rounds
                .GroupBy(r => (r.Peer, r.Operation, r.Clients))
                .Select(g => g.OrderBy(r => r.OpsPerSecond).ElementAt(g.Count() / 2)),
        ];

    public static string Table(string command, IReadOnlyList<IPeer> peers, IReadOnlyList<LoadResult> rounds)
    {
        string baseline = peers[0].Name;
        StringBuilder text = new();
        text.AppendLine(CultureInfo.InvariantCulture, $"`{command}`").AppendLine();
        text.AppendLine(
                CultureInfo.InvariantCulture,
                $"Commit {Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Machine()}. Closed loop; medians of interleaved rounds, from the first second after the start. Ratio = throughput / that of {baseline} in the same round: the median, and the least to the most."
            )
            .AppendLine();
        foreach (IPeer peer in peers)
        {
            text.AppendLine(CultureInfo.InvariantCulture, $"- {peer.Name}: an acknowledgement means {peer.Meaning}.");
        }

        text.AppendLine()
            .AppendLine(
                "| operation | clients | peer | ops/s | ratio | p50 ms | p99 ms | CPU µs/op: leader · follower · all | switches/op: leader · follower · all | client µs/op | most MiB | errors |"
            )
            .AppendLine("|---|---|---|---|---|---|---|---|---|---|---|---|");
        foreach (
            LoadResult r in Medians(rounds)
                .OrderBy(r => r.Operation, StringComparer.Ordinal)
                .ThenBy(r => r.Clients)
                .ThenBy(r => r.Peer, StringComparer.Ordinal)
        )
        {
            text.AppendLine(Row(r, Ratios(r, baseline, rounds)));
        }

        return text.ToString();
    }

    /// <summary>A result while the run goes on.</summary>
    public static string Line(LoadResult r) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{r.Operation}/{r.Clients} {r.Peer}: {r.OpsPerSecond:N0}/s, p50 {r.P50Milliseconds:0.00}, p99 {r.P99Milliseconds:0.00} ms, CPU {CpuOf(r)} µs, switches {SwitchesOf(r)}, client {r.ClientMicrosPerOp:0.0} µs, {r.Errors} errors"
        );

    /// <summary>Each ratio is of one round, so that other work on the machine falls on both peers.</summary>
    private static string Ratios(LoadResult cell, string baseline, IReadOnlyList<LoadResult> rounds)
    {
        double[] ratios = [.. Rates(cell.Peer).Zip(Rates(baseline), (ours, theirs) => ours / theirs).Order()];
        return cell.Peer == baseline || ratios.Length == 0
            ? ""
            : FormattableString.Invariant($"{ratios[ratios.Length / 2]:0.00} ({ratios[0]:0.00} to {ratios[^1]:0.00})");

        IEnumerable<double> Rates(string peer) =>
            rounds
                .Where(r => r.Peer == peer && r.Operation == cell.Operation && r.Clients == cell.Clients)
                .Select(r => r.OpsPerSecond);
    }

    private static string Row(LoadResult r, string ratio) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"| {r.Operation} | {r.Clients} | {r.Peer} | {r.OpsPerSecond:N0} | {ratio} | {r.P50Milliseconds:0.00} | {r.P99Milliseconds:0.00} | {CpuOf(r)} | {SwitchesOf(r)} | {r.ClientMicrosPerOp:0.0} | {r.Servers?.ResidentBytes.Max() >> 20} | {r.Errors} |"
        );

    private static string CpuOf(LoadResult r) =>
        r.Servers is null ? "" : PerCall([.. r.Servers.CpuSeconds.Select(seconds => seconds * 1e6)], r.Calls);

    private static string SwitchesOf(LoadResult r) =>
        r.Servers is null ? "" : PerCall([.. r.Servers.Switches.Select(count => (double)count)], r.Calls);

    /// <summary>Of the leader, of a follower in the mean, and of all.</summary>
    private static string PerCall(double[] members, long calls) =>
        string.Join(
            " · ",
            new[] { members[0], members.Skip(1).DefaultIfEmpty().Average(), members.Sum() }.Select(sum =>
                (sum / Math.Max(1, calls)).ToString("0.0", CultureInfo.InvariantCulture)
            )
        );
}
