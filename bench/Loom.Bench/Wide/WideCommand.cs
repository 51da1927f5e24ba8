using System.CommandLine;

namespace Loom.Bench.Wide;

/// <summary>The command line of <see cref="WideRun"/>.</summary>
internal static class WideCommand
{
    /// <summary>The cases need enough records for their longest list, and the shop needs enough for its joins.</summary>
    private const int MinRecords = 2500;

    private static readonly string[] CaseNames =
    [
        .. Shape.All.SelectMany(Stage.CasesOf).Select(one => one.Name).Distinct(),
    ];

    private static readonly Option<string[]> Only = new Option<string[]>("--only")
    {
        Description =
            $"The cases to measure, in each chosen shape and size that has them: {string.Join(", ", CaseNames)}",
        HelpName = "cases",
        AllowMultipleArgumentsPerToken = true,
    }.AcceptOnlyFromAmong(CaseNames);

    private static readonly Option<bool> AllCases = new("--all-cases")
    {
        Description = "Runs each case on each map. By default, only the largest map of tickets gets the long ones",
    };

    private static readonly Option<string[]> Interfaces = CommandOptions.Choice(
        "--interfaces",
        [.. Sides.OfLoom.Select(side => side.Label)],
        "Loom's interfaces. client and cli need the node: see --node"
    );

    private static readonly Option<string[]> Shapes = CommandOptions.Choice(
        "--shapes",
        [.. Shape.All.Select(shape => shape.Name)],
        "The kinds of data. keys needs etcd, cache needs Redis, test needs no peer, and the others need PostgreSQL"
    );

    private static readonly Option<int[]> Records = CommandOptions.Numbers(
        "--records",
        MinRecords,
        maximum: 10_000_000,
        "The sizes of the maps, in place of each shape's own"
    );

    private static readonly Option<int[]> Callers = CommandOptions.Numbers(
        "--callers",
        minimum: 1,
        Call.MaxCallers,
        "The numbers of concurrent callers, in place of each case's own. Bulk work keeps one caller"
    );

    private static readonly Option<int> Members = new Option<int>("--members")
    {
        Description = "The servers of Loom, PostgreSQL and etcd",
        DefaultValueFactory = _ => 3,
    }.AcceptOnlyFromAmong("1", "3");

    private static readonly Option<int> Rounds = CommandOptions.Number("--rounds", 3, minimum: 1, "Interleaved rounds");

    private static readonly Option<int> Turn = CommandOptions.Number(
        "--turn",
        400,
        minimum: 1,
        "Milliseconds for which one side repeats a call in one round"
    );

    private static readonly Option<int> WarmUp = CommandOptions.Number(
        "--warm-up",
        8,
        minimum: 0,
        "The most seconds for which a case warms up. It stops earlier when .NET has optimized its code"
    );

    private static readonly Option<int> Patience = CommandOptions.Number(
        "--patience",
        15,
        minimum: 0,
        "Seconds after which a slow case begins no further round"
    );

    private static readonly Option<bool> AtFollower = new("--at-follower")
    {
        Description = "Lets the callers of Loom and etcd use a follower, and not the leader",
    };

    private static readonly Option<bool> ReadLeases = new("--read-leases")
    {
        Description = "Turns on Loom's read leases",
    };

    private static readonly Option<string?> Before = new("--before")
    {
        Description = "The Loom.Bench.dll of an earlier build, whose embedded members then take turns too",
    };

    public static Command Create(string commandLine, Option<string> output, Option<string> root)
    {
        Command command = new("wide", "each feature through each interface, beside PostgreSQL, etcd, Redis or SQLite")
        {
            Only,
            AllCases,
            Interfaces,
            Shapes,
            Records,
            Callers,
            Members,
            Rounds,
            Turn,
            WarmUp,
            Patience,
            AtFollower,
            ReadLeases,
            CommandOptions.Npgsql,
            Before,
            output,
            root,
        };
        command.SetAction(
            (parsed, token) =>
                Program.WithRootAsync(parsed.GetValue(root)!, directory =>
                    new WideRun(Read(parsed, directory, parsed.GetValue(output)!, commandLine)).RunAsync(token)
                )
        );
        return command;
    }

    private static WideOptions Read(ParseResult parsed, string root, string output, string commandLine) =>
        new()
        {
            Only = parsed.GetValue(Only) ?? [],
            RunsAllCases = parsed.GetValue(AllCases),
            Interfaces = [.. Sides.OfLoom.IntersectBy(parsed.GetValue(Interfaces)!, side => side.Label)],
            Shapes = [.. Shape.All.IntersectBy(parsed.GetValue(Shapes)!, shape => shape.Name)],
            Records = [.. (parsed.GetValue(Records) ?? []).Distinct().Order()],
            Callers = parsed.GetValue(Callers) ?? [],
            Members = parsed.GetValue(Members),
            Rounds = parsed.GetValue(Rounds),
            Turn = TimeSpan.FromMilliseconds(parsed.GetValue(Turn)),
            WarmUp = TimeSpan.FromSeconds(parsed.GetValue(WarmUp)),
            Patience = TimeSpan.FromSeconds(parsed.GetValue(Patience)),
            AtFollower = parsed.GetValue(AtFollower),
            HasReadLeases = parsed.GetValue(ReadLeases),
            NpgsqlSettings = parsed.GetValue(CommandOptions.Npgsql)!,
            Before = parsed.GetValue(Before),
            Root = Path.GetFullPath(root),
            Output = Program.Output(output, "wide"),
            CommandLine = commandLine,
        };
}
