using System.Diagnostics;
using System.Globalization;
using System.Text;
using Loom.Bench.Cluster;
using Loom.Server.Cli;

namespace Loom.Bench.Members;

/// <summary>
/// Time from the death of the leader's datacenter until <c>loom status</c> says that one more member may be lost, with
/// the default timeout. Then the leader is killed, too, and writes must go on.
/// </summary>
internal static class ToleranceRun
{
    private const string Tolerant = "You can lose any one more voter";
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private sealed record Trial(double Seconds, double FirstGap, double SecondGap, long WrittenAfter);

    public static async Task<int> RunAsync(
        int trials,
        string root,
        string output,
        string commandLine,
        CancellationToken token
    )
    {
        List<Trial> results = [];
        for (int number = 1; number <= trials; number++)
        {
            await using LoomNodePeer peer = new(Path.Combine(root, $"loom-{number}")) { Standbys = 3 };
            await peer.StartAsync(token);
            Trial trial = await TrialAsync(peer, token);
            Console.Error.WriteLine($"trial {number}: {trial}");
            results.Add(trial);
        }

        StringBuilder text = new();
        text.AppendLine(CultureInfo.InvariantCulture, $"`{commandLine}`")
            .AppendLine()
            .AppendLine(
                CultureInfo.InvariantCulture,
                $"Commit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. Three datacenters with a voter and a standby each, default settings, 200 puts/s. `kill -9` of both members of the leader's datacenter, until `loom status` says \"{Tolerant}\". Then `kill -9` of the new leader."
            )
            .AppendLine()
            .AppendLine(
                "| trial | until one more may be lost, s | longest pause of writes until then, ms | longest pause after the next loss, ms | puts in the 5 s after it |"
            )
            .AppendLine("|---|---|---|---|---|");
        foreach ((int number, Trial trial) in results.Index())
        {
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"| {number + 1} | {trial.Seconds:0.0} | {trial.FirstGap:0} | {trial.SecondGap:0} | {trial.WrittenAfter} |"
            );
        }

        Directory.CreateDirectory(Path.GetDirectoryName(output) ?? ".");
        await File.WriteAllTextAsync(output + ".md", text.ToString(), token);
        Console.WriteLine(text.ToString());
        return results.All(trial => trial.WrittenAfter > 0) ? 0 : 1;
    }

    private static async Task<Trial> TrialAsync(LoomNodePeer peer, CancellationToken token)
    {
        await using SteadyWriter writer = new(peer.Endpoints);
        await Task.Delay(TimeSpan.FromSeconds(5), token);
        _ = writer.Take();
        string lost = LoomNodePeer.DatacenterOf(await peer.LeaderAsync());
        int[] dead = [.. Enumerable.Range(0, peer.Endpoints.Count).Where(i => LoomNodePeer.DatacenterOf(i) == lost)];
        string[] left = [.. peer.Endpoints.Where((_, i) => !dead.Contains(i))];
        long start = Stopwatch.GetTimestamp();
        foreach (int member in dead)
        {
            peer.Nodes[member].Kill();
        }

        // Before the loss, and until it is noticed, the members speak of datacenters.
        while (!await IsTolerantAsync(left, token))
        {
            if (Stopwatch.GetElapsedTime(start) > Limit)
            {
                throw new InvalidOperationException($"no more may be lost after {Limit.TotalMinutes} minutes");
            }

            await Task.Delay(100, token);
        }

        double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        (double firstGap, _) = writer.Take();

        peer.Nodes[await peer.LeaderAsync()].Kill();
        await Task.Delay(TimeSpan.FromSeconds(5), token);
        long before = writer.Acknowledged;
        await Task.Delay(TimeSpan.FromSeconds(5), token);
        (double secondGap, _) = writer.Take();
        return new Trial(seconds, firstGap, secondGap, writer.Acknowledged - before);
    }

    private static async Task<bool> IsTolerantAsync(string[] endpoints, CancellationToken token)
    {
        using StringWriter output = new();
        CommandContext context = new()
        {
            Input = Stream.Null,
            Output = output,
            Error = output,
            Environment = new Dictionary<string, string>(),
            IsInputRedirected = true,
        };
        _ = await LoomCommandLine.RunAsync(["status", "--endpoints", string.Join(',', endpoints)], context, [], token);
        return output.ToString().Contains(Tolerant, StringComparison.Ordinal);
    }
}
