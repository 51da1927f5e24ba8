using System.CommandLine;
using System.Globalization;
using Loom.Raft;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Cluster;

/// <summary>
/// Defines <c>loom plan east:2,west:2,south:1</c>, which says what such a cluster could lose. It calls no member.
/// </summary>
internal static class PlanCommand
{
    private const string Form = "write it as east:2,west:2,south:1, or east:1+1 for a voter and a standby";

    public static Command Create(CommandLineOptions common)
    {
        Command command = new("plan", "Say what a cluster could lose before you build or change it; asks no member");
        Argument<string> cluster = command.Argument<string>(
            "cluster",
            "voters in each datacenter, and standbys after a plus: east:1+1,west:1+1,south:1+1"
        );
        Option<string> goal = command.Option<string>(
            "--placement-goal",
            "what a write must survive",
            helpName: "majority|two-datacenters",
            usual: "majority"
        );
        return common.SetLocalAction(command, (parsed, session) =>
        {
            PlannedDatacenter[] datacenters = Parse(parsed.GetValue(cluster)!);
            Write(session.Data, datacenters, PlacementPlan.Of(Goal(parsed.GetValue(goal)!), datacenters));
            return Task.FromResult(ExitCode.Ok);
        });
    }

    private static void Write(DataWriter data, PlannedDatacenter[] datacenters, PlacementPlan plan)
    {
        if (data.IsJson)
        {
            data.Json(
                new PlanOutput(
                    Text(datacenters),
                    plan.Checks.Select(one => new PlanCheckOutput(one.Question, one.IsYes, one.Because)),
                    plan.Steps,
                    Text(plan.Mended)
                )
            );
            return;
        }

        foreach (PlacementCheck check in plan.Checks)
        {
            data.Line(check.ToString());
        }

        if (plan.Steps.Count > 0)
        {
            data.Line(
                $"To be able to lose any one datacenter: {string.Join("; ", plan.Steps)}. That is {Text(plan.Mended)}"
            );
        }
    }

    private static string Text(IEnumerable<PlannedDatacenter> datacenters) => string.Join(',', datacenters);

    private static PlannedDatacenter[] Parse(string text)
    {
        PlannedDatacenter[] datacenters = [.. text.Split(',', StringSplitOptions.TrimEntries).Select(ParseOne)];
        return datacenters.GroupBy(d => d.Name).FirstOrDefault(g => g.Count() > 1) is { } twice
                ? throw CommandException.Usage($"datacenter {twice.Key} is there twice", "give each datacenter once")
            : datacenters.Sum(d => (long)d.Voters) == 0 ? throw CommandException.Usage("the plan has no voter", Form)
            : datacenters.Sum(d => (long)d.Voters) > PlacementPlan.MaxVoters
            || datacenters.Sum(d => (long)d.Voters + d.Standbys) > PlacementPlan.MaxMembers
                ? throw CommandException.Usage(
                    $"a plan may have {PlacementPlan.MaxVoters} voters and {PlacementPlan.MaxMembers} members",
                    "make some voters standbys: three or five voters are enough for most clusters"
                )
            : datacenters;
    }

    private static PlannedDatacenter ParseOne(string text)
    {
        string[] parts = text.Split(':');
        string[] numbers = parts.Length == 2 ? parts[1].Split('+') : [];
        int standbys = 0;
        return
            parts[0].Length > 0
            && numbers.Length is 1 or 2
            && TryNumber(numbers[0], out int voters)
            && (numbers.Length == 1 || TryNumber(numbers[1], out standbys))
            ? new PlannedDatacenter(parts[0], voters, standbys)
            : throw CommandException.Usage($"'{text}' is no datacenter with its number of voters", Form);
    }

    private static bool TryNumber(string text, out int number) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);

    private static PlacementGoal Goal(string text) =>
        text switch
        {
            "majority" => PlacementGoal.Majority,
            "two-datacenters" => PlacementGoal.TwoDatacenters,
            _ => throw CommandException.Usage($"unknown placement goal {text}", "write majority or two-datacenters"),
        };
}
