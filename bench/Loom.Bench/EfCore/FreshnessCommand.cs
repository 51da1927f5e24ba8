using System.CommandLine;
using Loom.Bench.Wan;
using static System.FormattableString;

namespace Loom.Bench.EfCore;

/// <summary>The command line of <see cref="FreshnessRun"/>.</summary>
internal static class FreshnessCommand
{
    private static readonly Option<int> Rows = CommandOptions.Number(
        "--rows",
        10_000,
        minimum: 2000,
        "Rows in all tables together"
    );

    private static readonly Option<int> WarmUp = CommandOptions.Number(
        "--warm-up",
        10,
        minimum: 0,
        "Seconds for which each database runs a call before it is measured, so that .NET has optimized its code"
    );

    private static readonly Option<int> Seconds = CommandOptions.Number(
        "--seconds",
        10,
        minimum: 1,
        "Measured time of each case"
    );

    private static readonly Option<string> RoundTrips = new("--rtt")
    {
        Description = "ms east-west,west-south,east-south. The application is in east, and the leader in west",
        DefaultValueFactory = _ => "40,40,40",
    };

    public static Command Create(string commandLine, Option<string> output, Option<string> root)
    {
        Command command = new(
            "efcore-freshness",
            "the time of a page of five queries far from the leader, for each freshness"
        )
        {
            RoundTrips,
            Rows,
            Seconds,
            WarmUp,
            CommandOptions.Npgsql,
            output,
            root,
        };
        command.SetAction(
            (parsed, token) =>
                Program.WithRootAsync(parsed.GetValue(root)!, directory =>
                    new FreshnessRun(
                        Read(parsed, directory),
                        new Links(Program.Numbers(parsed.GetValue(RoundTrips)!))
                    ).RunAsync(token)
                )
        );
        return command;

        ShopOptions Read(ParseResult parsed, string directory) =>
            new(
                parsed.GetValue(Rows),
                parsed.GetValue(Seconds),
                TimeSpan.FromSeconds(parsed.GetValue(WarmUp)),
                parsed.GetValue(CommandOptions.Npgsql)!,
                directory,
                Program.Output(parsed.GetValue(output)!, Invariant($"{command.Name}-{parsed.GetValue(Rows)}")),
                commandLine
            );
    }
}
