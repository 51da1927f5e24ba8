using System.Globalization;
using System.Text;

namespace Loom.Bench.Cluster;

/// <summary>
/// Puts and gets on three members of an earlier build and on three of today's. The builds take turns, and each round
/// begins with the other one, so that what else the machine does falls on both.
/// </summary>
internal static class VersionsRun
{
    private static readonly LoadSpec[] Loads =
    [
        Load("put", 1),
        Load("put", 32),
        Load("put", 256),
        Load("get", 1),
        Load("get", 32),
    ];

    public static async Task<int> RunAsync(
        string before,
        int rounds,
        string root,
        string output,
        string commandLine,
        CancellationToken token
    )
    {
        // A published node is compared as it is. A commit gets the ordinary build.
        string program = File.Exists(before)
            ? Path.GetFullPath(before)
            : await EarlierBuild.MakeAsync(before, Path.Combine(root, "sources"), token);
        await using LoomNodePeer old = new(Path.Combine(root, "before")) { Program = program };
        await using LoomNodePeer today = new(Path.Combine(root, "today"));
        await old.StartAsync(token);
        await today.StartAsync(token);
        Dictionary<LoadSpec, List<(double Before, double Today)>> results = Loads.ToDictionary(
            spec => spec,
            _ => new List<(double, double)>()
        );

        // Round 0 is not counted: a just-in-time compiler needs it.
        for (int round = 0; round <= rounds; round++)
        {
            foreach (LoadSpec spec in Loads)
            {
                bool oldFirst = round % 2 == 0;
                LoadResult first = await (oldFirst ? old : today).RunAsync(spec, token);
                LoadResult second = await (oldFirst ? today : old).RunAsync(spec, token);
                (double Before, double Today) pair = oldFirst
                    ? (first.OpsPerSecond, second.OpsPerSecond)
                    : (second.OpsPerSecond, first.OpsPerSecond);
                Console.Error.WriteLine(
                    $"round {round}: {spec.Operation}, {spec.Clients} clients: {pair.Before:N0}/s before, {pair.Today:N0}/s today, {first.Errors + second.Errors} errors"
                );
                if (round > 0)
                {
                    results[spec].Add(pair);
                }
            }
        }

        string text = Table(before, commandLine, results);
        Directory.CreateDirectory(Path.GetDirectoryName(output) ?? ".");
        await File.WriteAllTextAsync(output + ".md", text, token);
        Console.WriteLine(text);
        return 0;
    }

    /// <summary>The keys are few, so that the puts have written each of them before a get is counted.</summary>
    private static LoadSpec Load(string operation, int clients) => new(operation, clients, 2, 0.4, 256, 2_000);

    private static string Table(
        string before,
        string commandLine,
        Dictionary<LoadSpec, List<(double Before, double Today)>> results
    )
    {
        StringBuilder text = new();
        text.AppendLine(CultureInfo.InvariantCulture, $"`{commandLine}`")
            .AppendLine()
            .AppendLine(
                CultureInfo.InvariantCulture,
                $"Commit {Report.Commit()} against {before}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. Puts and linearizable gets of 256 B on three members, closed loop, medians of interleaved rounds after one that is not counted."
            )
            .AppendLine()
            .AppendLine(
                "| call | clients | before, calls/s | today, calls/s | ratio of the medians | ratio in each round | median |"
            )
            .AppendLine("|---|---|---|---|---|---|---|");
        foreach ((LoadSpec spec, List<(double Before, double Today)> pairs) in results)
        {
            double old = Median(pairs.Select(pair => pair.Before));
            double today = Median(pairs.Select(pair => pair.Today));
            double[] ratios = [.. pairs.Select(pair => pair.Today / pair.Before)];
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"| {spec.Operation} | {spec.Clients} | {old:N0} | {today:N0} | {today / old:0.00} | {string.Join(" · ", ratios.Select(r => r.ToString("0.00", CultureInfo.InvariantCulture)))} | {Median(ratios):0.00} |"
            );
        }

        return text.ToString();
    }

    private static double Median(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        return sorted[sorted.Length / 2];
    }
}
