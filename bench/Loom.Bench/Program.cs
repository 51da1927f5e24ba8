using System.CommandLine;
using System.Globalization;
using Loom.Bench.Bank;
using Loom.Bench.Baseline;
using Loom.Bench.Cluster;
using Loom.Bench.EfCore;
using Loom.Bench.Embedded;
using Loom.Bench.Fleet;
using Loom.Bench.Jobs;
using Loom.Bench.KillTest;
using Loom.Bench.Wan;
using Loom.Bench.Wide;

namespace Loom.Bench;

/// <summary>
/// The benchmark harness. The roles of its child processes, such as <c>library-node</c>, are dispatched first. They are
/// no commands for people.
/// </summary>
internal static class Program
{
    private static readonly Option<string?> Node = new("--node")
    {
        Description = "The loom that members run; the default is published from these sources first",
        Recursive = true,
    };

    public static async Task<int> Main(string[] args)
    {
        switch (args)
        {
            case ["library-node", .. var rest]:
                return await LibraryNode.RunAsync(rest);
            case [EmbeddedNode.Role, .. var rest]:
                return await EmbeddedNode.RunAsync(rest);
            case [JobsNode.Role, .. var rest]:
                return await JobsNode.RunAsync(rest);
            case [Failover.WorkerNode.Role, .. var rest]:
                return await Failover.WorkerNode.RunAsync(rest);
            case [Failover.PauseNode.Role, .. var rest]:
                return await Failover.PauseNode.RunAsync(rest);
            case [WideNode.Role, .. var rest]:
                return await WideNode.RunAsync(rest);
            case [BankNode.Role, .. var rest]:
                return await BankNode.RunAsync(rest);
            case [ShopNode.Role, .. string[] rest]:
                return await ShopNode.RunAsync(rest);
            case ["dotnext-node", .. var rest]:
                return await StockNode.RunAsync(rest);
            case [Micro.BulkUpdate.Role, string directory, string call, string records, string indexes]:
                return await Micro.BulkUpdate.RunNodeAsync(directory, call, Numbers(records)[0], Numbers(indexes)[0]);
            case ["micro", "update", .. var rest]:
                return await Micro.BulkUpdate.RunAsync(rest is [string count] ? Numbers(count)[0] : 1_000_000);
            case ["micro", "scans", .. var rest]:
                return await Micro.PutsBesideScans.RunAsync(rest is [string size] ? Numbers(size)[0] : 1_000_000);
            case ["micro", "growth"]:
                return await Micro.GrowingCosts.RunAsync();
            case ["micro", .. var rest]:
                return Micro.MicroBenchmarks.Run(rest);
            default:
                ParseResult parsed = Commands(args).Parse(args);
                NodeBuild.Given = parsed.GetValue(Node);
                return await parsed.InvokeAsync();
        }
    }

    private static RootCommand Commands(string[] args)
    {
        string commandLine = "dotnet run -c Release --project bench/Loom.Bench -- " + string.Join(' ', args);
        Option<string> output = new("--output")
        {
            Description = "Where results go, without extension",
            DefaultValueFactory = _ => "",
        };
        Option<string> roundTrips = new("--rtt")
        {
            Description = "ms east-west,west-south,east-south",
            DefaultValueFactory = _ => "20,40,80",
        };
        Option<string> root = new("--root")
        {
            Description = "Directory for data of the clusters (a real disk)",
            DefaultValueFactory = _ =>
                Path.Combine(
                    Path.GetTempPath(),
                    "loom-bench-" + Environment.ProcessId.ToString(CultureInfo.InvariantCulture)
                ),
        };
        return new RootCommand("Loom's benchmarks: ratios against peers, interleaved in one run.")
        {
            Node,
            new Command("micro", "BenchmarkDotNet micro-benchmarks (arguments go to BenchmarkDotNet)"),
            WideCommand.Create(commandLine, output, root),
            Cluster(commandLine, output, root),
            EmbeddedRun.Create(commandLine, output, root),
            Simple(
                "kill-test",
                "kill -9 of a follower and the leader: acknowledged writes lost by stock DotNext Raft and by Loom",
                output,
                root,
                new Option<int>("--rounds") { DefaultValueFactory = _ => 10 },
                (rounds, o, r, token) => KillTestRun.RunAsync(rounds, r, Output(o, "kill-test") + ".md", token)
            ),
            Failover.JobFailoverRun.Create(args, commandLine, output, root),
            Failover.JobPauseRun.Create(commandLine, output, root),
            Failover.FailoverRun.Create(args, commandLine, output, root),
            Simple(
                "memory",
                "resident memory, idle and with keys",
                output,
                root,
                new Option<string>("--keys") { DefaultValueFactory = _ => "12000,100000" },
                (keys, o, r, token) =>
                    MemoryRun.RunAsync(Numbers(keys), 256, r, Output(o, "memory"), commandLine, token)
            ),
            Simple(
                "wan",
                "writes and linearizable reads with round trips between datacenters, with read leases and without",
                output,
                root,
                roundTrips,
                (rtt, o, r, token) => WanRun.RunAsync(Numbers(rtt), r, Output(o, "wan"), commandLine, token)
            ),
            Simple(
                "wan-prefixes",
                "one table of wan alone: a put outside and inside of a leased prefix, against no read leases",
                output,
                root,
                roundTrips,
                (rtt, o, r, token) =>
                    LeasedPrefixesRun.RunAsync(
                        new Links(Numbers(rtt)),
                        r,
                        Output(o, "wan-prefixes"),
                        commandLine,
                        token
                    )
            ),
            Simple(
                "restart",
                "time and CPU to the first read of a member, and to the first write of all three, after kill -9",
                output,
                root,
                new Option<string>("--keys") { DefaultValueFactory = _ => "100000,1000000" },
                (keys, o, r, token) => RestartRun.RunAsync(Numbers(keys), r, Output(o, "restart"), commandLine, token)
            ),
            Simple(
                "fleet",
                "what observers cost beside standbys, how soon they are ready, Loom.Client beside dotnet-etcd, and a burst through one client",
                output,
                root,
                new Option<string>("--parts") { DefaultValueFactory = _ => "cost,start,failover,client,burst" },
                (parts, o, r, token) => FleetRun.RunAsync(parts.Split(','), r, Output(o, "fleet"), commandLine, token)
            ),
            JobsCommand.Create(commandLine, output, root),
            BankCommand.Create(commandLine, output, root),
            FreshnessCommand.Create(commandLine, output, root),
        };
    }

    private static Command Cluster(string commandLine, Option<string> output, Option<string> root)
    {
        Option<string> operations = new("--operations")
        {
            Description =
                "put, get (linearizable), sget (serializable), range, page, cas, renew, stock-put and stock-get (with a gRPC library); with clients of its own: cas:32/256",
            DefaultValueFactory = _ => "put,get,sget,page:32,cas:32/256,renew:32/1024,stock-put,stock-get",
        };
        Option<string> clients = new("--clients") { DefaultValueFactory = _ => "1,32,256" };
        Option<double> seconds = new("--seconds") { DefaultValueFactory = _ => 3 };
        Option<int> valueSize = new("--value-size") { DefaultValueFactory = _ => 256 };
        Option<int> keys = new("--keys") { DefaultValueFactory = _ => 100_000 };
        Option<int> rounds = new("--rounds") { DefaultValueFactory = _ => 3 };
        Option<string> peers = new("--peers")
        {
            Description =
                "etcd, loom, loom-archive, library, dotnext, dotnext-safe, galera (from Debian); NAME=PATH: a built loom. Ratios are to the first peer",
            DefaultValueFactory = _ => "etcd,loom,library,galera",
        };
        Command command = new("cluster", "operations under a closed loop, peers side by side")
        {
            operations,
            clients,
            seconds,
            valueSize,
            keys,
            rounds,
            peers,
            output,
            root,
        };
        command.SetAction(
            (parsed, token) =>
                WithRootAsync(parsed.GetValue(root)!, r =>
                    ClusterRun.RunAsync(
                        new ClusterRun.Options(
                            Cell.Parse(parsed.GetValue(operations)!, Numbers(parsed.GetValue(clients)!)),
                            parsed.GetValue(seconds),
                            parsed.GetValue(valueSize),
                            parsed.GetValue(keys),
                            parsed.GetValue(rounds),
                            parsed.GetValue(peers)!.Split(','),
                            Output(parsed.GetValue(output)!, "cluster"),
                            r,
                            commandLine
                        ),
                        token
                    )
                )
        );
        return command;
    }

    private static Command Simple<T>(
        string name,
        string description,
        Option<string> output,
        Option<string> root,
        Option<T> option,
        Func<T, string, string, CancellationToken, Task<int>> run
    )
    {
        Command command = new(name, description) { option, output, root };
        command.SetAction(
            (parsed, token) =>
                WithRootAsync(parsed.GetValue(root)!, r =>
                    run(parsed.GetValue(option)!, parsed.GetValue(output)!, r, token)
                )
        );
        return command;
    }

    internal static async Task<int> WithRootAsync(string root, Func<string, Task<int>> run)
    {
        Directory.CreateDirectory(root);
        try
        {
            return await run(root);
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    internal static string Output(string given, string name) =>
        given.Length > 0 ? given : Path.Combine("bench", "results", name);

    internal static int[] Numbers(string list) =>
        [.. list.Split(',').Select(n => int.Parse(n, CultureInfo.InvariantCulture))];
}
