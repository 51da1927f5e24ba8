using System.Diagnostics;
using System.Globalization;
using System.Text;
using Google.Protobuf;
using Loom.Bench.Wire;
using Loom.Etcd.Protos;

namespace Loom.Bench.Cluster;

/// <summary>
/// How soon members serve after <c>kill -9</c>, from the start of the process on: one of three to its first
/// linearizable read, and all three to the first write that any of them answers; etcd and Loom in turn.
/// </summary>
internal static class RestartRun
{
    private const int Trials = 3;
    private const int ValueSize = 256;
    private static readonly TimeSpan Between = TimeSpan.FromSeconds(2);

    public static async Task<int> RunAsync(
        int[] keys,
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
                $"Commit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. Three members, values of {ValueSize} B. Times are from the start of the process, after kill -9; {Trials} trials in turn."
            )
            .AppendLine();
        StringBuilder table = new();
        table
            .AppendLine(
                "| keys | peer | one member, to its first linearizable read: s | CPU of it: s | all three, to the first write: s |"
            )
            .AppendLine("|---|---|---|---|---|");
        foreach (int count in keys)
        {
            await using EtcdPeer etcd = new(Path.Combine(root, $"etcd-{count}"));
            await using LoomNodePeer loom = new(Path.Combine(root, $"loom-{count}"));
            Dictionary<EtcdApiPeer, List<Trial>> trials = new() { [etcd] = [], [loom] = [] };
            foreach (EtcdApiPeer peer in trials.Keys)
            {
                await peer.StartAsync(token);
                await peer.LoadKeysAsync(count, ValueSize, token);
            }

            for (int trial = 0; trial < Trials; trial++)
            {
                foreach ((EtcdApiPeer peer, List<Trial> list) in trials)
                {
                    list.Add(await TryAsync(peer, token));
                    Console.Error.WriteLine($"{count} keys: {peer.Name}: {list[^1]}");
                }
            }

            foreach ((EtcdApiPeer peer, List<Trial> list) in trials)
            {
                table.AppendLine(
                    CultureInfo.InvariantCulture,
                    $"| {count:N0} | {peer.Name} | {Row(list, t => t.Read)} | {Row(list, t => t.ReadCpu)} | {Row(list, t => t.Write)} |"
                );
            }
        }

        text.Append(table);
        await Report.WriteAsync(output, text.ToString(), token);
        return 0;
    }

    private static async Task<Trial> TryAsync(EtcdApiPeer peer, CancellationToken token)
    {
        await Task.Delay(Between, token);
        ByteString key = EtcdApiPeer.Key(1);
        int victim = (await peer.LeaderAsync() + 1) % 3;
        Stopwatch clock = new();
        ChildProcess member = peer.RestartNode(victim, clock.Start);
        byte[] read = GrpcMessage.Frame(new RangeRequest { Key = key });
        await FirstResponse.WaitAsync([peer.Endpoints[victim]], "/etcdserverpb.KV/Range", read);
        double readAfter = clock.Elapsed.TotalSeconds;
        double cpu = member.CpuSeconds();

        await Task.Delay(Between, token);
        foreach (ChildProcess node in peer.Nodes)
        {
            node.Kill();
        }

        clock.Restart();
        for (int i = 0; i < peer.Nodes.Count; i++)
        {
            peer.RestartNode(i);
        }

        byte[] write = GrpcMessage.Frame(
            new PutRequest { Key = key, Value = ByteString.CopyFrom(new byte[ValueSize]) }
        );
        await FirstResponse.WaitAsync(peer.Endpoints, "/etcdserverpb.KV/Put", write);
        return new Trial(readAfter, cpu, clock.Elapsed.TotalSeconds);
    }

    private static string Row(List<Trial> trials, Func<Trial, double> of) =>
        string.Join(" · ", trials.Select(t => of(t).ToString("0.00", CultureInfo.InvariantCulture)));

    /// <summary>Seconds.</summary>
    private sealed record Trial(double Read, double ReadCpu, double Write);
}
