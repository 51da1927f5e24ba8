using Loom.Bench.Cluster;
using static System.FormattableString;

namespace Loom.Bench.Fleet;

/// <summary>The figures of observers and clients. Each replica is a process of its own, with default settings.</summary>
internal static class FleetRun
{
    public static async Task<int> RunAsync(
        string[] parts,
        string root,
        string output,
        string commandLine,
        CancellationToken token
    )
    {
        List<string> lines =
        [
            $"`{commandLine}`",
            "",
            Invariant(
                $"Commit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. Three voters in three datacenters, default settings."
            ),
        ];
        foreach (string part in parts)
        {
            string[] table = await (
                part switch
                {
                    "cost" => ReplicaCost.MeasureAsync(root, token),
                    "start" => ObserverStart.MeasureAsync(root, token),
                    "failover" => SourceFailover.MeasureAsync(root, token),
                    "client" => ClientSpeed.MeasureAsync(root, token),
                    "burst" => ClientBurst.MeasureAsync(root, token),
                    _ => throw new ArgumentException($"There is no part {part}.", nameof(parts)),
                }
            );
            Array.ForEach(table, Console.Error.WriteLine);
            lines.AddRange(["", .. table]);
        }

        await Report.WriteAsync(output, string.Join('\n', lines) + '\n', token);
        return 0;
    }
}
