using System.CommandLine;
using Loom.Bench.Cluster;
using static System.FormattableString;

namespace Loom.Bench.Failover;

/// <summary>How soon the jobs of a dead datacenter run elsewhere, and whether living workers keep theirs.</summary>
internal static class JobFailoverRun
{
    private static readonly Scenario[] Scenarios =
    [
        .. Scenario.All.Where(one => one.Name is "cut" or "freeze" or "other" or "rough"),
        new("member", "only the leader freezes, and its observer and client live", Scenario.FreezeMember),
    ];

    public static Command Create(string[] arguments, string commandLine, Option<string> output, Option<string> root)
    {
        Option<int> trials = new("--trials") { DefaultValueFactory = _ => 6 };
        Option<string> scenarios = new("--scenarios")
        {
            Description = string.Join(", ", Scenarios.Select(one => one.Name)),
            DefaultValueFactory = _ => "cut,freeze,other,member",
        };
        Option<string> silences = new("--silence")
        {
            Description = "Values of SilenceTimeout in ms, whose workers run side by side. 0 is the default",
            DefaultValueFactory = _ => "0,1000",
        };
        Command command = new("job-failover", "how soon the jobs of a dead datacenter run elsewhere; needs root")
        {
            trials,
            scenarios,
            silences,
            output,
            root,
        };
        command.SetAction(
            (parsed, token) =>
                Laboratory.IsInside
                    ? Program.WithRootAsync(parsed.GetValue(root)!, directory => RunAsync(parsed, directory, token))
                    : Laboratory.EnterAsync(arguments)
        );
        return command;

        async Task<int> RunAsync(ParseResult parsed, string directory, CancellationToken token)
        {
            List<string> lines = Header(commandLine);
            foreach (string name in parsed.GetValue(scenarios)!.Split(','))
            {
                Scenario scenario = Array.Find(Scenarios, one => one.Name == name)
                    ?? throw new ArgumentException($"There is no scenario {name}. See --help.");
                List<JobOutcome> all = [];
                for (int number = 0; number < (scenario.IsOnce ? 1 : parsed.GetValue(trials)); number++)
                {
                    using LabProcesses cluster = new(Path.Combine(directory, "cluster"));
                    JobTrial trial = new(scenario, cluster, number % 3, Program.Numbers(parsed.GetValue(silences)!));
                    JobOutcome[] outcomes = await trial.RunAsync(token);
                    await Console.Error.WriteLineAsync(
                        string.Join('\n', Rows($"{name} {number + 1}", outcomes)),
                        CancellationToken.None
                    );
                    all.AddRange(outcomes);
                }

                lines.AddRange(Rows(scenario.Title, all));
            }

            await Report.WriteAsync(
                Program.Output(parsed.GetValue(output)!, "job-failover"),
                string.Join('\n', lines) + "\n",
                token
            );
            return 0;
        }
    }

    private static List<string> Header(string commandLine) =>
        [
            $"`{commandLine}`",
            "",
            Invariant(
                $"Commit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. The round trips are 20, 40 and 80 ms."
            ),
            "",
            "| fault | `SilenceTimeout`, ms | workers on | takeovers | median, ms | worst, ms | started before the old run stopped | jobs of living workers | cancelled there | attempts lost |",
            "|---|---|---|---|---|---|---|---|---|---|",
        ];

    private static IEnumerable<string> Rows(string fault, IEnumerable<JobOutcome> outcomes) =>
        outcomes
            .GroupBy(one => (one.Queue.Silence, one.Queue.Store))
            .OrderBy(same => same.Key)
            .Select(same => Row(fault, [.. same]));

    private static string Row(string fault, JobOutcome[] all)
    {
        LabQueue queue = all[0].Queue;
        double[] times = [.. all.Select(one => one.Takeover).OfType<double>().Order()];
        double? median = times.Length == 0 ? null : (times[(times.Length - 1) / 2] + times[times.Length / 2]) / 2;
        string silence = queue.Silence == 0 ? "default" : $"{queue.Silence}";
        return Invariant(
            $"| {fault} | {silence} | {queue.Store} | {times.Length} | {median:0} | {all.Max(one => one.Takeover):0} | {all.Count(one => one.Overlaps)} | {all.Length - times.Length} | {all.Sum(one => one.Taken)} | {all.Sum(one => one.LostAttempts)} |"
        );
    }
}
