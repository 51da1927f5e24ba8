using System.CommandLine;
using System.Globalization;
using Loom.Bench.Baseline;
using Loom.Bench.Cluster;
using Loom.Bench.Embedded;
using Loom.Bench.Fleet;
using Loom.Bench.Hostile;
using Loom.Bench.Jobs;
using Loom.Bench.KillTest;
using Loom.Bench.Kubernetes;
using Loom.Bench.Members;
using Loom.Bench.State;
using Loom.Bench.Streams;
using Loom.Bench.Wan;

namespace Loom.Bench;

/// <summary>
/// The benchmark harness. Roles of child processes (<c>library-node</c>, <c>jobs-node</c>, <c>dotnext-node</c>,
/// <c>hostile-callers</c>) are not commands for people and are dispatched first.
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
            case ["dotnext-node", .. var rest]:
                return await StockNode.RunAsync(rest);
            case [HostileCallers.Role, .. var rest]:
                return await HostileCallers.RunAsync(rest);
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
            Cluster(commandLine, output, root),
            EmbeddedRun.Create(commandLine, output, root),
            ImportRun.Create(commandLine, output, root),
            LargeRun.Create(commandLine, output, root),
            Simple(
                "kill-test",
                "kill -9 of a follower and the leader: acknowledged writes lost by stock DotNext Raft and by Loom",
                output,
                root,
                new Option<int>("--rounds") { DefaultValueFactory = _ => 10 },
                (rounds, o, r, token) => KillTestRun.RunAsync(rounds, r, Output(o, "kill-test") + ".md", token)
            ),
            Simple(
                "failover",
                "longest write gap after kill -9 of the leader, etcd and Loom",
                output,
                root,
                new Option<int>("--trials") { DefaultValueFactory = _ => 5 },
                (trials, o, r, token) => FailoverRun.RunAsync(trials, r, Output(o, "failover"), commandLine, token)
            ),
            Simple(
                "members",
                "longest pause of writes while members join and leave, etcd and Loom",
                output,
                root,
                new Option<int>("--trials") { DefaultValueFactory = _ => 3 },
                (trials, o, r, token) => MembersRun.RunAsync(trials, r, Output(o, "members"), commandLine, token)
            ),
            Simple(
                "doctor",
                "time of loom doctor on three members, healthy and with one frozen",
                output,
                root,
                new Option<int>("--trials") { DefaultValueFactory = _ => 5 },
                (trials, o, r, token) => DoctorRun.RunAsync(trials, r, Output(o, "doctor"), commandLine, token)
            ),
            Rolling(commandLine, output, root),
            Simple(
                "tolerance",
                "time from the death of a datacenter until one more member may be lost",
                output,
                root,
                new Option<int>("--trials") { DefaultValueFactory = _ => 3 },
                (trials, o, r, token) => ToleranceRun.RunAsync(trials, r, Output(o, "tolerance"), commandLine, token)
            ),
            Versions(commandLine, output, root),
            Simple(
                "page",
                "time to the page's first view, and what ten open pages cost",
                output,
                root,
                new Option<int>("--rounds") { DefaultValueFactory = _ => 10 },
                (rounds, o, r, token) => PageRun.RunAsync(rounds, r, Output(o, "page"), commandLine, token)
            ),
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
                "wan-links",
                "the last part of wan alone: the packets of reads, and the pause of writes when a member is cut off",
                output,
                root,
                roundTrips,
                (rtt, o, r, token) =>
                    WanLinksRun.RunAsync(new Links(Numbers(rtt)), r, Output(o, "wan-links"), commandLine, token)
            ),
            Simple(
                "state",
                "disk, memory and restart with many keys, etcd and Loom",
                output,
                root,
                new Option<int>("--keys") { DefaultValueFactory = _ => 1_000_000 },
                (keys, o, r, token) => StateRun.RunAsync(keys, 10, r, Output(o, "state"), commandLine, token)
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
                "disturbance",
                "puts while history is compacted and while a member is filled",
                output,
                root,
                new Option<int>("--keys") { DefaultValueFactory = _ => 1_000_000 },
                (keys, o, r, token) => DisturbanceRun.RunAsync(keys, 3, r, Output(o, "disturbance"), commandLine, token)
            ),
            Simple(
                "snapshot",
                "a member without the state is filled from a neighbour, idle and under puts",
                output,
                root,
                new Option<int>("--keys") { DefaultValueFactory = _ => 1_000_000 },
                (keys, o, r, token) => SnapshotRun.RunAsync(keys, 3, r, Output(o, "snapshot"), commandLine, token)
            ),
            Simple(
                "leases",
                "time until leases that are due together are gone",
                output,
                root,
                new Option<int>("--leases") { DefaultValueFactory = _ => 100_000 },
                (leases, o, r, token) => LeaseExpiryRun.RunAsync(leases, r, Output(o, "leases"), commandLine, token)
            ),
            Simple(
                "fleet",
                "what observers cost beside standbys, how soon they are ready, and Loom.Client beside dotnet-etcd",
                output,
                root,
                new Option<string>("--parts") { DefaultValueFactory = _ => "cost,start,failover,client" },
                (parts, o, r, token) => FleetRun.RunAsync(parts.Split(','), r, Output(o, "fleet"), commandLine, token)
            ),
            Simple(
                "kubernetes",
                "CPU of the store while kube-apiserver creates objects, and its restart with them, etcd 3.5 and Loom",
                output,
                root,
                new Option<int>("--objects") { DefaultValueFactory = _ => 50_000 },
                (objects, o, r, token) =>
                    KubernetesRun.RunAsync(objects, r, Output(o, "kubernetes"), commandLine, token)
            ),
            Streams(commandLine, output, root),
            Hostile(commandLine, output, root),
            JobsCommand.Create(commandLine, output, root),
            Simple(
                "soak",
                "overwrites at half of the maximum rate",
                output,
                root,
                new Option<int>("--minutes") { DefaultValueFactory = _ => 30 },
                (minutes, o, r, token) => SoakRun.RunAsync(minutes, r, Output(o, "soak"), commandLine, token)
            ),
            Simple(
                "commit",
                "a transaction of one protected read and one write against UpdateAsync",
                output,
                root,
                new Option<int>("--rounds") { DefaultValueFactory = _ => 60 },
                (rounds, o, r, token) => CommitRun.RunAsync(rounds, r, Output(o, "commit"), commandLine, token)
            ),
            Simple(
                "local",
                "local get in process, one thread",
                output,
                root,
                new Option<int>("--keys") { DefaultValueFactory = _ => 100_000 },
                (keys, o, r, token) => LocalReadRun.RunAsync(keys, 256, r, Output(o, "local-get"), commandLine, token)
            ),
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
                "etcd, loom, library, dotnext, dotnext-safe, redis, postgres, zookeeper, galera (from Debian); NAME=PATH: another build of loom",
            DefaultValueFactory = _ => "etcd,loom,library,redis,postgres,zookeeper,galera",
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

    private static Command Rolling(string commandLine, Option<string> output, Option<string> root)
    {
        Option<int> trials = new("--trials") { DefaultValueFactory = _ => 3 };
        Option<string> peers = new("--peers")
        {
            Description = "etcd, loom, standbys, wan",
            DefaultValueFactory = _ => "etcd,loom,standbys,wan",
        };
        Command command = new(
            "rolling",
            "longest pause of writes while all members are restarted one after the other, etcd and Loom"
        )
        {
            trials,
            peers,
            output,
            root,
        };
        command.SetAction(
            (parsed, token) =>
                WithRootAsync(parsed.GetValue(root)!, r =>
                    RollingRun.RunAsync(
                        parsed.GetValue(peers)!.Split(','),
                        parsed.GetValue(trials),
                        r,
                        Output(parsed.GetValue(output)!, "rolling"),
                        commandLine,
                        token
                    )
                )
        );
        return command;
    }

    private static Command Versions(string commandLine, Option<string> output, Option<string> root)
    {
        Option<string> before = new("--before")
        {
            Description = "The commit of the earlier build; the default is the last one without a feature level",
            DefaultValueFactory = _ => "5c90263",
        };
        Option<int> rounds = new("--rounds") { DefaultValueFactory = _ => 7 };
        Command command = new("versions", "puts and gets on an earlier build and on today's")
        {
            before,
            rounds,
            output,
            root,
        };
        command.SetAction(
            (parsed, token) =>
                WithRootAsync(parsed.GetValue(root)!, r =>
                    VersionsRun.RunAsync(
                        parsed.GetValue(before)!,
                        parsed.GetValue(rounds),
                        r,
                        Output(parsed.GetValue(output)!, "versions"),
                        commandLine,
                        token
                    )
                )
        );
        return command;
    }

    private static Command Streams(string commandLine, Option<string> output, Option<string> root)
    {
        Option<int> rounds = new("--rounds") { DefaultValueFactory = _ => 3 };
        Option<double> seconds = new("--seconds")
        {
            Description = "Measured time of a load",
            DefaultValueFactory = _ => 4,
        };
        Option<string> parts = new("--parts")
        {
            Description = "idle, fanout",
            DefaultValueFactory = _ => "idle,fanout",
        };
        Command command = new("streams", "idle watches and watch fan-out, etcd and Loom")
        {
            rounds,
            seconds,
            parts,
            output,
            root,
        };
        command.SetAction(
            (parsed, token) =>
                WithRootAsync(parsed.GetValue(root)!, r =>
                    StreamsRun.RunAsync(
                        new StreamsRun.Options(
                            parsed.GetValue(rounds),
                            parsed.GetValue(seconds),
                            parsed.GetValue(parts)!.Split(','),
                            r,
                            Output(parsed.GetValue(output)!, "streams"),
                            commandLine
                        ),
                        token
                    )
                )
        );
        return command;
    }

    private static Command Hostile(string commandLine, Option<string> output, Option<string> root)
    {
        Option<int> rounds = new("--rounds") { DefaultValueFactory = _ => 3 };
        Option<double> seconds = new("--seconds")
        {
            Description = "Measured time of a case",
            DefaultValueFactory = _ => 6,
        };
        Option<string> loads = new("--loads")
        {
            Description = string.Join(", ", HostileLoads.All.Select(load => load.Name)),
            DefaultValueFactory = _ => "",
        };
        Option<bool> etcd = new("--etcd") { Description = "The members are etcd's" };
        Command command = new("hostile", "puts of one client beside callers that mean no good")
        {
            rounds,
            seconds,
            loads,
            etcd,
            output,
            root,
        };
        command.SetAction(
            (parsed, token) =>
                WithRootAsync(parsed.GetValue(root)!, r =>
                    HostileRun.RunAsync(
                        new HostileRun.Options(
                            parsed.GetValue(rounds),
                            parsed.GetValue(seconds),
                            parsed.GetValue(loads)!.Split(',', StringSplitOptions.RemoveEmptyEntries),
                            parsed.GetValue(etcd),
                            r,
                            Output(parsed.GetValue(output)!, "hostile"),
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
