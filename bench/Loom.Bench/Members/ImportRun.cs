using System.CommandLine;
using System.Diagnostics;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Bench.Cluster;

namespace Loom.Bench.Members;

/// <summary>
/// <c>loom import</c> beside <c>etcdctl make-mirror</c>. Both copy the same three members of etcd into three new members
/// of Loom. An import runs before and after the mirror, while a client writes and measures its pause at the switch.
/// </summary>
internal static class ImportRun
{
    private const int ValueBytes = 256;
    private const int Writers = 8;

    public static Command Create(string commandLine, Option<string> output, Option<string> root)
    {
        Option<int> keys = new("--keys") { DefaultValueFactory = _ => 1_000_000 };
        Command command = new("import", "loom import beside etcdctl make-mirror, and the pause at the switch")
        {
            keys,
            output,
            root,
        };
        command.SetAction((parsed, token) => Program.WithRootAsync(parsed.GetValue(root)!, async directory =>
                {
                    string table = await RunAsync(parsed.GetValue(keys), directory, token);
                    string page = $"# Import from etcd\n\n`{commandLine}`\n\n{table}";
                    await File.WriteAllTextAsync(
                        Program.Output(parsed.GetValue(output)!, "import") + ".md",
                        page,
                        token
                    );
                    Console.WriteLine(page);
                    return 0;
                }));
        return command;
    }

    private static async Task<string> RunAsync(int keys, string root, CancellationToken token)
    {
        await using EtcdPeer etcd = new(Path.Combine(root, "etcd"));
        await etcd.StartAsync(token);
        await etcd.LoadKeysAsync(keys, ValueBytes, token);
        List<(double Seconds, double Pause)> imports = [await ImportAsync(etcd, Path.Combine(root, "first"), token)];
        double mirror = await MirrorAsync(etcd, keys, Path.Combine(root, "mirror"), token);
        imports.Add(await ImportAsync(etcd, Path.Combine(root, "second"), token));
        imports.Add(await ImportAsync(etcd, Path.Combine(root, "third"), token));

        StringBuilder table = new(
            $"{keys:N0} keys with values of {ValueBytes} bytes, from three members of {etcd.Name} into three of Loom.\n"
                + $"An import includes its proof and the switch, while {Writers} clients write. No client writes during the mirror.\n\n"
                + "| | seconds | times as fast as the mirror | longest pause of a writer, ms |\n|---|---|---|---|\n"
        );
        table.AppendLine(null, $"| etcdctl make-mirror | {mirror:F1} | 1 | |");
        foreach ((double seconds, double pause) in imports)
        {
            table.AppendLine(null, $"| loom import --switch | {seconds:F1} | {mirror / seconds:F0} | {pause:F0} |");
        }

        return table.ToString();
    }

    private static async Task<(double, double)> ImportAsync(EtcdPeer etcd, string root, CancellationToken token)
    {
        await using LoomNodePeer loom = new(root);
        await loom.StartAsync(token);
        using GrpcChannel old = EtcdApiPeer.Open(etcd.Endpoints[0]),
            moved = EtcdApiPeer.Open(loom.Endpoints[0]);
        Task<double>[] writers = [.. Enumerable.Range(0, Writers).Select(i => WriteAsync(i, old, moved, token))];
        (string file, IEnumerable<string> arguments) = NodeBuild.Command(
            NodeBuild.Program,
            ["import", "--from", etcd.Endpoints[0], "--endpoints", loom.Endpoints[0], "--switch"]
        );
        long began = Stopwatch.GetTimestamp();
        await RunAsync(file, arguments, token);
        double seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
        double[] pauses = await Task.WhenAll(writers);
        await RunAsync("etcdctl", ["--endpoints", etcd.Endpoints[0], "alarm", "disarm"], token);
        return (seconds, pauses.Max());
    }

    /// <summary>About 50 writes a second. Returns the ms between its last write in etcd and its first in Loom.</summary>
    private static async Task<double> WriteAsync(
        int writer,
        GrpcChannel etcd,
        GrpcChannel loom,
        CancellationToken token
    )
    {
        PutRequest put = new() { Key = ByteString.CopyFromUtf8($"a-writer-{writer}") };
        long last = Stopwatch.GetTimestamp();
        for (GrpcChannel store = etcd; ; await Task.Delay(20, token))
        {
            try
            {
                await new KV.KVClient(store).PutAsync(put, cancellationToken: token);
                if (store == loom)
                {
                    return Stopwatch.GetElapsedTime(last).TotalMilliseconds;
                }

                last = Stopwatch.GetTimestamp();
            }
            catch (RpcException exception) when (exception.StatusCode is StatusCode.DataLoss or StatusCode.Unavailable)
            {
                store = exception.StatusCode == StatusCode.DataLoss ? loom : store;
            }
        }
    }

    /// <summary>The mirror copies in the order of the keys, so it has ended when the last one is there.</summary>
    private static async Task<double> MirrorAsync(EtcdPeer etcd, int keys, string root, CancellationToken token)
    {
        await using LoomNodePeer loom = new(root);
        await loom.StartAsync(token);
        string leader = loom.Endpoints[await loom.LeaderAsync()];
        using GrpcChannel channel = EtcdApiPeer.Open(leader);
        RangeRequest lastKey = new() { Key = EtcdApiPeer.Key(keys - 1), Serializable = true };
        long began = Stopwatch.GetTimestamp();
        using ChildProcess mirror = ChildProcess.Start(
            "etcdctl",
            ["--endpoints", etcd.Endpoints[0], "make-mirror", leader],
            Path.Combine(root, "mirror.log")
        );
        while ((await new KV.KVClient(channel).RangeAsync(lastKey, cancellationToken: token)).Count == 0)
        {
            await Task.Delay(
                mirror.HasExited ? throw new InvalidOperationException("the mirror has ended") : 200,
                token
            );
        }

        return Stopwatch.GetElapsedTime(began).TotalSeconds;
    }

    private static async Task RunAsync(string file, IEnumerable<string> arguments, CancellationToken token)
    {
        using Process process = Process.Start(file, arguments);
        await process.WaitForExitAsync(token);
        if (process.ExitCode != 0)
        {
            throw new InvalidOperationException($"{file} ended with {process.ExitCode}");
        }
    }
}
