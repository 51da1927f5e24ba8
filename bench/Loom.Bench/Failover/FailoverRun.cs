using System.CommandLine;
using Loom.Bench.Cluster;
using Loom.TestSupport;
using static System.FormattableString;

namespace Loom.Bench.Failover;

/// <summary>What callers meet when a datacenter dies, or half dies. The stores take turns, and the leader's datacenter rotates.</summary>
internal static class FailoverRun
{
    public static Command Create(string[] arguments, string commandLine, Option<string> output, Option<string> root)
    {
        Option<int> trials = new("--trials") { DefaultValueFactory = _ => 20 };
        Option<string> before = new("--before") { Description = "An earlier build of loom, to run beside this one" };
        Option<bool> withoutEtcd = new("--without-etcd");
        Option<string> scenarios = new("--scenarios")
        {
            Description = string.Join(", ", Scenario.All.Select(one => one.Name)),
            DefaultValueFactory = _ => "cut,freeze",
        };
        Command command = new("failover", "what callers wait when a datacenter dies, beside etcd; needs root")
        {
            trials,
            scenarios,
            before,
            withoutEtcd,
            output,
            root,
        };
        command.SetAction(
            (parsed, token) =>
                !Laboratory.IsInside
                    ? Laboratory.EnterAsync([
                        .. arguments,
                        .. NodeBuild.Given is null ? ["--node", NodeBuild.Program] : Array.Empty<string>(),
                    ])
                    : Program.WithRootAsync(parsed.GetValue(root)!, async directory =>
                    {
                        Contender[] stores = [.. Contenders(parsed.GetValue(before), !parsed.GetValue(withoutEtcd))];
                        List<(Scenario Scenario, Contender Store, Outcome Outcome)> all = [];
                        foreach (string name in parsed.GetValue(scenarios)!.Split(','))
                        {
                            Scenario scenario = Scenario.All.FirstOrDefault(one => one.Name == name)
                                ?? throw new ArgumentException($"There is no scenario {name}. See --help.");
                            for (int trial = 0; trial < (scenario.IsOnce ? 1 : parsed.GetValue(trials)); trial++)
                            {
                                foreach (Contender store in stores.Where(scenario.Suits))
                                {
                                    all.Add(
                                        (scenario, store, await RunAsync(scenario, store, trial, directory, token))
                                    );
                                }
                            }
                        }

                        await Report.WriteAsync(
                            Program.Output(parsed.GetValue(output)!, "failover"),
                            Page(commandLine, all),
                            token
                        );
                        return all.Exists(one => one.Store.IsLoom && one.Outcome.Lost > 0) ? 1 : 0;
                    })
        );
        return command;
    }

    private static IEnumerable<Contender> Contenders(string? before, bool withEtcd)
    {
        yield return new Contender("Loom", NodeBuild.Program, IsLoom: true);
        if (before is not null)
        {
            yield return new Contender("Loom before", before, IsLoom: true);
        }

        if (withEtcd)
        {
            string etcd = Programs.Find("etcd") ?? "etcd";
            yield return new Contender($"etcd {PeerVersion.Of(etcd, "--version")}", etcd, IsLoom: false);
        }
    }

    private static async Task<Outcome> RunAsync(
        Scenario scenario,
        Contender store,
        int number,
        string root,
        CancellationToken token
    )
    {
        using LabCluster cluster = new(store, Path.Combine(root, "cluster"));
        await using Trial trial = new(scenario, cluster, leader: number % 3);
        Outcome one = await trial.RunAsync(token);
        await Console.Error.WriteLineAsync(
            Row(Invariant($"{scenario.Name} {number + 1}"), store, [one]),
            CancellationToken.None
        );
        return one;
    }

    private static string Page(string commandLine, List<(Scenario Scenario, Contender Store, Outcome Outcome)> all) =>
        string.Join(
            '\n',
            [
                $"`{commandLine}`",
                "",
                Invariant(
                    $"Commit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. Default settings. The round trips are 20, 40 and 80 ms, unless a row names others."
                ),
                "The callers outside of the struck datacenter begin 200 puts a second. Times are ms: the median of the trials, and the worst.",
                "",
                "| fault | store | trials | gap of writes | slowest caller | usual latency after | all gaps above 100 ms | failed calls | lost writes | new terms | CPU of a member, % |",
                "|---|---|---|---|---|---|---|---|---|---|---|",
                .. all.GroupBy(one => (one.Scenario, one.Store), one => one.Outcome)
                    .Select(same => Row(same.Key.Scenario.Title, same.Key.Store, [.. same])),
                "",
            ]
        );

    private static string Row(string fault, Contender store, Outcome[] all)
    {
        return Invariant(
            $"| {fault} | {store.Name} | {all.Length} | {Times(one => one.Gap)} | {Times(one => one.Slowest)} | {Times(one => one.Usual)} | {Times(one => one.Stalled)} | {all.Sum(one => one.Failed)} | {all.Sum(one => one.Lost)} | {all.Sum(one => (long)one.Terms)} | {all.Average(one => one.Cpu):0.00} |"
        );

        string Times(Func<Outcome, double> part)
        {
            double[] sorted = [.. all.Select(part).Order()];
            double median = (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
            return sorted.Length == 1 ? Invariant($"{median:0}") : Invariant($"{median:0}; {sorted[^1]:0}");
        }
    }
}
