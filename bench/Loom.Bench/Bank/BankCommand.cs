using System.CommandLine;
using Loom.Bench.Wan;

namespace Loom.Bench.Bank;

/// <summary>The command line of <see cref="BankRun"/>.</summary>
internal static class BankCommand
{
    private static readonly Option<string[]> Workloads = CommandOptions.Choice(
        "--workloads",
        [.. Workload.All.Select(workload => workload.Name)],
        "In rival-*, a client competes with the leader. wan-* run in three datacenters"
    );

    private static readonly Option<int> Records = CommandOptions.Number(
        "--records",
        100_000,
        minimum: 2 * Account.PerCustomer,
        "Accounts in the bank"
    );
    private static readonly Option<int> Rounds = CommandOptions.Number("--rounds", 3, minimum: 1, "Rounds");
    private static readonly Option<int> Seconds = CommandOptions.Number(
        "--seconds",
        3,
        minimum: 1,
        "Measured time of one round"
    );

    private static readonly Option<int> WarmUp = CommandOptions.Number(
        "--warm-up",
        10,
        minimum: 0,
        "Seconds for which a workload runs before the first round, so that .NET has optimized its code"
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
        Command command = new(
            "bank",
            "how fairly a member and a client, or three datacenters, share the transfers of hot accounts"
        )
        {
            Workloads,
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
}
