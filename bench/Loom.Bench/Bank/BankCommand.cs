using System.CommandLine;
using Loom.Bench.Wan;

namespace Loom.Bench.Bank;

/// <summary>The command line of <see cref="BankRun"/>.</summary>
internal static class BankCommand
{
    private static readonly Option<string[]> Workloads = Choice(
        "--workloads",
        [.. Workload.All.Select(workload => workload.Name)],
        "Loading, three lists, and transfers with more and more contention. In rival-*, a client competes with the leader. wan-* run in three datacenters. Both run only on embedded"
    );

    private static readonly Option<string[]> Systems = Choice(
        "--systems",
        BankRun.SystemNames,
        "Ratios are to postgres. postgres-csharp runs only transfers. client needs the node: see --node"
    );

    private static readonly Option<string?> Before = new("--before")
    {
        Description = "The Loom.Bench.dll of an earlier build, whose embedded members then load and transfer too",
    };

    private static readonly Option<int> Records = Number(
        "--records",
        100_000,
        minimum: 2 * Workload.PageRecords,
        "Accounts in the bank"
    );
    private static readonly Option<int> Rounds = Number("--rounds", 3, minimum: 1, "Interleaved rounds");
    private static readonly Option<int> Seconds = Number(
        "--seconds",
        3,
        minimum: 1,
        "Measured time of one system in one round"
    );

    private static readonly Option<int> WarmUp = Number(
        "--warm-up",
        10,
        minimum: 0,
        "Seconds for which each system runs a workload before the first round, so that .NET has optimized its code"
    );

    private static readonly Option<int?> WanSeconds = new("--wan-seconds")
    {
        Description = "Replaces --seconds in three datacenters. A starved call fails only after 30 s",
    };

    private static readonly Option<string> RoundTrips = new("--rtt")
    {
        Description = "ms east-west,west-south,east-south",
        DefaultValueFactory = _ => "20,40,60",
    };

    public static Command Create(string commandLine, Option<string> output, Option<string> root)
    {
        Command command = new("bank", "lists and transactions of a small bank, on Loom and on PostgreSQL")
        {
            Workloads,
            Systems,
            Before,
            Records,
            Rounds,
            Seconds,
            WanSeconds,
            WarmUp,
            RoundTrips,
            output,
            root,
        };
        command.SetAction(
            (parsed, token) =>
                Program.WithRootAsync(parsed.GetValue(root)!, directory =>
                    new BankRun(Read(parsed, directory, parsed.GetValue(output)!, commandLine)).RunAsync(token)
                )
        );
        return command;
    }

    private static BankOptions Read(ParseResult parsed, string root, string output, string commandLine) =>
        new(
            [.. Workload.All.IntersectBy(parsed.GetValue(Workloads)!, workload => workload.Name)],
            [.. BankRun.SystemNames.Intersect(parsed.GetValue(Systems)!)],
            parsed.GetValue(Before),
            parsed.GetValue(Records),
            parsed.GetValue(Rounds),
            TimeSpan.FromSeconds(parsed.GetValue(Seconds)),
            TimeSpan.FromSeconds(parsed.GetValue(WanSeconds) ?? parsed.GetValue(Seconds)),
            TimeSpan.FromSeconds(parsed.GetValue(WarmUp)),
            new Links(Program.Numbers(parsed.GetValue(RoundTrips)!)),
            root,
            Program.Output(output, "bank"),
            commandLine
        );

    public static Option<string[]> Choice(string name, string[] all, string description) =>
        new Option<string[]>(name)
        {
            Description = description,
            DefaultValueFactory = _ => all,
            AllowMultipleArgumentsPerToken = true,
        }.AcceptOnlyFromAmong(all);

    public static Option<int> Number(string name, int byDefault, int minimum, string description)
    {
        Option<int> option = new(name) { Description = description, DefaultValueFactory = _ => byDefault };
        option.Validators.Add(result =>
        {
            if (result.GetValueOrDefault<int>() < minimum)
            {
                result.AddError($"{name} must be at least {minimum}.");
            }
        });
        return option;
    }
}
