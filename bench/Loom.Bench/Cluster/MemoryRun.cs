using System.Globalization;
using System.Text;

namespace Loom.Bench.Cluster;

/// <summary>
/// What each member takes that has nothing to do: memory, CPU and context switches; memory again with keys loaded; etcd
/// beside it.
/// </summary>
internal static class MemoryRun
{
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(10);

    public static async Task<int> RunAsync(
        int[] keys,
        int valueSize,
        string root,
        string output,
        string commandLine,
        CancellationToken token
    )
    {
        StringBuilder text = new();
        text.AppendLine(CultureInfo.InvariantCulture, $"`{commandLine}`")
            .AppendLine()
            .AppendLine(
                CultureInfo.InvariantCulture,
                $"Commit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. Each of three members, the leader first; memory is VmRSS, and private memory RssAnon."
            )
            .AppendLine();
        StringBuilder table = new();
        IEnumerable<string> loads = keys.Select(count =>
            string.Create(CultureInfo.InvariantCulture, $" {count:N0} keys of {valueSize} B: MiB |")
        );
        table
            .AppendLine(
                "| peer | idle: CPU, % of a core | idle: switches a second | idle: MiB | idle: private MiB |"
                    + string.Concat(loads)
            )
            .AppendLine(string.Concat(Enumerable.Repeat("|---", 5 + keys.Length)) + "|");
        foreach (
            EtcdApiPeer peer in new EtcdApiPeer[]
            {
                new EtcdPeer(Path.Combine(root, "etcd")),
                new LoomNodePeer(Path.Combine(root, "loom")),
            }
        )
        {
            await using (peer)
            {
                await peer.StartAsync(token);
                await Task.Delay(Settling, token);
                ServerUse idle = await RestAsync(peer, token);
                int leader = await peer.LeaderAsync();
                IEnumerable<long> own = peer
                    .Nodes.Index()
                    .OrderBy(one => one.Index != leader)
                    .Select(one => ChildProcess.MemoryOf(one.Item.Id).Private);
                string row =
                    $"| {peer.Name} | {Each(idle.CpuSeconds, 100 / idle.Seconds, "0.00")} | {Each(idle.Switches, 1 / idle.Seconds, "0")} | {Resident(idle)} | {Each(own, 1.0 / (1 << 20), "0")} |";
                for (int i = 0; i < keys.Length; i++)
                {
                    await peer.LoadKeysAsync(i == 0 ? 0 : keys[i - 1], keys[i], valueSize, token);
                    await Task.Delay(Settling, token);
                    row += $" {Resident(await RestAsync(peer, token))} |";
                }

                table.AppendLine(row);
                Console.Error.WriteLine(row);
            }
        }

        text.Append(table);
        await Report.WriteAsync(output, text.ToString(), token);
        return 0;
    }

    private static async Task<ServerUse> RestAsync(EtcdApiPeer peer, CancellationToken token)
    {
        await using Meter meter = new(peer.Nodes, await peer.LeaderAsync());
        await Task.Delay(Rest, token);
        return await meter.StopAsync();
    }

    private static string Resident(ServerUse use) => Each(use.ResidentBytes, 1.0 / (1 << 20), "0");

    private static string Each<T>(IEnumerable<T> members, double factor, string format)
        where T : System.Numerics.INumber<T> =>
        string.Join(
            " · ",
            members.Select(m => (double.CreateChecked(m) * factor).ToString(format, CultureInfo.InvariantCulture))
        );
}
