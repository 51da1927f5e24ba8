using System.Globalization;
using System.Text;
using Loom.Bench.Cluster;

namespace Loom.Bench.Members;

/// <summary>
/// Longest pause of writes while all members are stopped in an orderly way and started again, one after the other. etcd
/// and Loom take turns, and Loom also has a cluster with a standby in each datacenter.
/// </summary>
internal static class RollingRun
{
    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(3);

    private sealed record Restart(string Peer, string Role, string Phase, double Gap, int Failed);

    public static async Task<int> RunAsync(
        string[] peers,
        int trials,
        string root,
        string output,
        string commandLine,
        CancellationToken token
    )
    {
        List<Restart> restarts = [];
        for (int trial = 1; trial <= trials; trial++)
        {
            foreach (string kind in peers)
            {
                (string name, EtcdApiPeer peer) = Create(kind, Path.Combine(root, $"{kind}-{trial}"));
                await using (peer)
                {
                    await peer.StartAsync(token);
                    await RollAsync(name, peer, restarts, token);
                }
            }
        }

        string text = Table(commandLine, restarts);
        Directory.CreateDirectory(Path.GetDirectoryName(output) ?? ".");
        await File.WriteAllTextAsync(output + ".md", text, token);
        Console.WriteLine(text);
        return restarts.Where(r => r.Peer.StartsWith("Loom", StringComparison.Ordinal)).Sum(r => r.Failed) == 0 ? 0 : 1;
    }

    private static (string Name, EtcdApiPeer Peer) Create(string kind, string root) =>
        kind switch
        {
            "etcd" => ($"{EtcdPeer.Title}, 3 members", new EtcdPeer(root)),
            "loom" => ("Loom, 3 members", new LoomNodePeer(root)),
            "standbys" => ("Loom, 3 voters and 3 standbys", new LoomNodePeer(root) { Standbys = 3 }),
            "wan" => ("Loom, 3 members 20 ms apart", new LoomNodePeer(root, [20, 20, 20])),
            _ => throw new ArgumentException($"no peer '{kind}': etcd, loom, standbys, wan"),
        };

    private static async Task RollAsync(string name, EtcdApiPeer peer, List<Restart> restarts, CancellationToken token)
    {
        await using SteadyWriter writer = new(peer.Endpoints);
        await Task.Delay(Quiet, token);
        _ = writer.Take();
        await Task.Delay(Quiet, token);
        Note("none", "no restart");
        for (int member = 0; member < peer.Endpoints.Count; member++)
        {
            string role =
                await peer.LeaderAsync() == member ? "leader"
                : member < 3 ? "follower"
                : "standby";
            await peer.Nodes[member].TerminateAsync(token);
            await Task.Delay(500, token);
            Note(role, "stop");
            peer.RestartNode(member);
            await peer.WaitUntilReadyAsync(member, token);
            await Task.Delay(Quiet, token);
            Note(role, "start");
        }

        void Note(string role, string phase)
        {
            (double gap, string[] failures) = writer.Take();
            restarts.Add(new Restart(name, role, phase, gap, failures.Length));
            Console.Error.WriteLine($"{name}: {role}: {phase}: longest pause {gap:0} ms, {failures.Length} failed");
            foreach (IGrouping<string, string> kind in failures.GroupBy(failure => failure))
            {
                Console.Error.WriteLine($"  {kind.Count()} × {kind.Key}");
            }
        }
    }

    private static string Table(string commandLine, List<Restart> restarts)
    {
        StringBuilder text = new();
        text.AppendLine(CultureInfo.InvariantCulture, $"`{commandLine}`")
            .AppendLine()
            .AppendLine(
                CultureInfo.InvariantCulture,
                $"Commit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. 200 puts/s, at all members in turn; the longest time without an acknowledged one. \"stop\" is from SIGTERM to half a second after the end of the process, \"start\" from there to {Quiet.TotalSeconds} s after the member has caught up."
            )
            .AppendLine()
            .AppendLine("| peer | member | phase | longest pause, ms | median | failed puts |")
            .AppendLine("|---|---|---|---|---|---|");
        foreach (IGrouping<(string, string, string), Restart> group in restarts.GroupBy(r => (r.Peer, r.Role, r.Phase)))
        {
            double[] gaps = [.. group.Select(r => r.Gap).Order()];
            (string peer, string role, string phase) = group.Key;
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"| {peer} | {role} | {phase} | {string.Join(" · ", gaps.Select(g => g.ToString("0", CultureInfo.InvariantCulture)))} | {gaps[gaps.Length / 2]:0} | {group.Sum(r => r.Failed)} |"
            );
        }

        return text.ToString();
    }
}
