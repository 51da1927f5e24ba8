using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Bench.Cluster;
using Loom.Bench.Wire;

namespace Loom.Bench.State;

/// <summary>
/// What a large state costs one member: a restart after <c>kill -9</c>, and a backup for which the kernel has nothing in
/// its cache. The keys were written in another order than they sort.
/// </summary>
internal static class LargeRun
{
    private const int Trials = 3;

    // A member takes a checkpoint when writes pause.
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(12);

    private static readonly (string Title, string Format, Func<Trial, double> Of)[] Columns =
    [
        ("restart: s", "0.00", trial => trial.Restart.Seconds),
        ("its CPU: s", "0.00", trial => trial.Restart.Cpu),
        ("bytes read / state", "0.000", trial => trial.Restart.Asked),
        ("then MiB", "0", trial => trial.ResidentBytes / (double)(1 << 20)),
        ("cold backup: s", "0.0", trial => trial.Backup.Seconds),
        ("its CPU: s", "0.0", trial => trial.Backup.Cpu),
        ("bytes read / written", "0.00", trial => trial.Backup.Asked),
        ("of them from the disk", "0.00", trial => trial.Backup.FromDisk),
    ];

    public static Command Create(string commandLine, Option<string> output, Option<string> root)
    {
        Option<string> states = new("--states")
        {
            Description = "Keys times bytes of a value",
            DefaultValueFactory = _ => "10000000x256,8000x1000000",
        };
        Option<string[]> before = new("--before") { Description = "NAME=PATH: another build of loom" };
        Command command = new("large", "restart and cold backup of one member with a large state")
        {
            states,
            before,
            output,
            root,
        };
        command.SetAction((parsed, token) => Program.WithRootAsync(parsed.GetValue(root)!, async directory =>
                {
                    string[][] builds =
                    [
                        .. parsed.GetValue(before)!.Select(build => build.Split('=', 2)),
                        ["today", NodeBuild.Program],
                    ];
                    string table = await TableAsync(parsed.GetValue(states)!.Split(','), builds, directory, token);
                    string page = string.Create(
                        CultureInfo.InvariantCulture,
                        $"`{commandLine}`\n\nCommit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. One member; medians of {Trials} trials in turn. A restart lasts until the first linearizable read. The state is its keys and values.\n\n{table}"
                    );
                    string file = Program.Output(parsed.GetValue(output)!, "large");
                    await File.WriteAllTextAsync(file + ".md", page, token);
                    await Page.FillAsync(file, "large", table, token);
                    Console.WriteLine(page);
                    return 0;
                }));
        return command;
    }

    private static async Task<string> TableAsync(
        string[] states,
        string[][] builds,
        string root,
        CancellationToken token
    )
    {
        StringBuilder table = new();
        table.AppendLine(string.Join(" | ", ["| state", "build", .. Columns.Select(column => column.Title)]) + " |");
        table.AppendLine(string.Concat(Enumerable.Repeat("|---", Columns.Length + 2)) + "|");
        foreach (int[] state in states.Select(text => Program.Numbers(text.Replace('x', ','))))
        {
            string directory = Path.Combine(root, "state");
            Dictionary<LoomNodePeer, List<Trial>> trials = builds.ToDictionary(
                build => new LoomNodePeer(Path.Combine(directory, build[0]), extra: ["--quota-backend-bytes", "-1"])
                {
                    Title = build[0],
                    Program = build[1],
                    Voters = 1,
                    Entrances = [0],
                },
                _ => new List<Trial>()
            );
            await MeasureAsync(trials, state[0], state[1], token);
            Directory.Delete(directory, recursive: true);
            foreach ((LoomNodePeer peer, List<Trial> list) in trials)
            {
                IEnumerable<string> cells = Columns.Select(column =>
                    list.Select(column.Of)
                        .Order()
                        .ElementAt(Trials / 2)
                        .ToString(column.Format, CultureInfo.InvariantCulture)
                );
                table.AppendLine(
                    CultureInfo.InvariantCulture,
                    $"| {state[0]:N0} × {state[1]:N0} B | {peer.Name} | {string.Join(" | ", cells)} |"
                );
            }
        }

        return table.ToString();
    }

    private static async Task MeasureAsync(
        Dictionary<LoomNodePeer, List<Trial>> trials,
        int keys,
        int valueSize,
        CancellationToken token
    )
    {
        try
        {
            foreach (LoomNodePeer peer in trials.Keys)
            {
                await peer.StartAsync(token);
                await peer.LoadKeysAsync(0, keys, valueSize, isShuffled: true, token);
            }

            await Task.Delay(Pause, token);
            for (int trial = 0; trial < Trials; trial++)
            {
                foreach ((LoomNodePeer peer, List<Trial> list) in trials)
                {
                    Use restart = await RestartAsync(peer, keys * (long)(EtcdApiPeer.Key(0).Length + valueSize));
                    list.Add(new(restart, peer.Nodes[0].ResidentBytes(), await BackUpAsync(peer, token)));
                    Console.Error.WriteLine($"{keys} keys: {peer.Name}: {list[^1]}");
                    peer.Nodes[0].Kill();
                }
            }
        }
        finally
        {
            await Task.WhenAll(trials.Keys.Select(peer => peer.DisposeAsync().AsTask()));
        }
    }

    private static async Task<Use> RestartAsync(LoomNodePeer peer, long state)
    {
        Stopwatch clock = new();
        ChildProcess member = peer.RestartNode(0, clock.Start);
        byte[] read = GrpcMessage.Frame(new RangeRequest { Key = EtcdApiPeer.Key(1) });
        await FirstResponse.WaitAsync(peer.Endpoints, "/etcdserverpb.KV/Range", read);
        return Use.Of(member, clock).Since(default, state);
    }

    private static async Task<Use> BackUpAsync(LoomNodePeer peer, CancellationToken token)
    {
        DiskUse.Uncache(peer.DirectoryOf(0));
        using GrpcChannel channel = EtcdApiPeer.Open(peer.Endpoints[0]);
        Stopwatch clock = Stopwatch.StartNew();
        Use before = Use.Of(peer.Nodes[0], clock);
        using AsyncServerStreamingCall<SnapshotResponse> call = new Maintenance.MaintenanceClient(channel).Snapshot(
            new SnapshotRequest(),
            cancellationToken: token
        );
        long written = 0;
        await foreach (SnapshotResponse part in call.ResponseStream.ReadAllAsync(token))
        {
            written += part.Blob.Length;
        }

        return Use.Of(peer.Nodes[0], clock).Since(before, written);
    }

    private sealed record Trial(Use Restart, long ResidentBytes, Use Backup);

    /// <summary>Times in seconds. Bytes that the process has read, and those for which the kernel went to the disk.</summary>
    private readonly record struct Use(double Seconds, double Cpu, double Asked, double FromDisk)
    {
        public static Use Of(ChildProcess member, Stopwatch clock) =>
            new(clock.Elapsed.TotalSeconds, member.CpuSeconds(), member.Io("rchar"), member.Io("read_bytes"));

        public Use Since(Use before, long unit) =>
            new(
                Seconds - before.Seconds,
                Cpu - before.Cpu,
                (Asked - before.Asked) / unit,
                (FromDisk - before.FromDisk) / unit
            );
    }
}
