using System.CommandLine;
using Loom.Bench.Bank;
using Loom.Bench.Wan;
using static System.FormattableString;

namespace Loom.Bench.EfCore;

/// <summary>The command lines of <see cref="CpuRun"/> and <see cref="FreshnessRun"/>.</summary>
internal sealed class EfCoreCommands(string commandLine, Option<string> output, Option<string> root)
{
    private static readonly Option<int> Rows = BankCommand.Number(
        "--rows",
        10_000,
        minimum: 2000,
        "Rows in all tables together"
    );

    private static readonly Option<int> WarmUp = BankCommand.Number(
        "--warm-up",
        10,
        minimum: 0,
        "Seconds for which each database runs a call before it is measured, so that .NET has optimized its code"
    );

    private static readonly Option<string> Npgsql = new("--npgsql")
    {
        Description = "More of Npgsql's connection string, such as 'Max Auto Prepare=50;No Reset On Close=true'",
        DefaultValueFactory = _ => "",
    };

    public Command Cpu()
    {
        Option<string[]> only = BankCommand.Choice(
            "--only",
            [.. ShopCall.All.Select(call => call.Name)],
            "The calls to measure"
        );
        Option<int> rounds = BankCommand.Number("--rounds", 3, minimum: 1, "Interleaved rounds");
        Option<int> seconds = BankCommand.Number(
            "--seconds",
            2,
            minimum: 1,
            "Measured time of one database in one round"
        );
        Option<bool> atFollower = new("--at-follower") { Description = "Puts Loom's callers in a follower" };
        Option<bool> readLeases = new("--read-leases") { Description = "Turns on Loom's read leases" };
        return Create(
            new("efcore", "the CPU time of calls of EF Core, on Loom and on PostgreSQL")
            {
                only,
                rounds,
                atFollower,
                readLeases,
            },
            seconds,
            (parsed, options, token) =>
                new CpuRun(
                    options with
                    {
                        AtFollower = parsed.GetValue(atFollower),
                        HasReadLeases = parsed.GetValue(readLeases),
                    },
                    [.. ShopCall.All.IntersectBy(parsed.GetValue(only)!, call => call.Name)],
                    parsed.GetValue(rounds)
                ).RunAsync(token)
        );
    }

    public Command Freshness()
    {
        Option<int> seconds = BankCommand.Number("--seconds", 10, minimum: 1, "Measured time of each case");
        Option<string> roundTrips = new("--rtt")
        {
            Description = "ms east-west,west-south,east-south. The application is in east, and the leader in west",
            DefaultValueFactory = _ => "40,40,40",
        };
        return Create(
            new("efcore-freshness", "the time of a page of five queries far from the leader, for each freshness")
            {
                roundTrips,
            },
            seconds,
            (parsed, options, token) =>
                new FreshnessRun(
                    options with
                    {
                        AtFollower = true,
                    },
                    new Links(Program.Numbers(parsed.GetValue(roundTrips)!))
                ).RunAsync(token)
        );
    }

    private Command Create(
        Command command,
        Option<int> seconds,
        Func<ParseResult, ShopOptions, CancellationToken, Task<int>> run
    )
    {
        Array.ForEach<Option>([Rows, seconds, WarmUp, Npgsql, output, root], command.Add);
        command.SetAction(
            (parsed, token) =>
                Program.WithRootAsync(parsed.GetValue(root)!, directory => run(parsed, Read(parsed, directory), token))
        );
        return command;

        ShopOptions Read(ParseResult parsed, string directory) =>
            new(
                parsed.GetValue(Rows),
                parsed.GetValue(seconds),
                TimeSpan.FromSeconds(parsed.GetValue(WarmUp)),
                parsed.GetValue(Npgsql)!,
                directory,
                Program.Output(parsed.GetValue(output)!, Invariant($"{command.Name}-{parsed.GetValue(Rows)}")),
                commandLine
            );
    }
}
