using System.CommandLine;
using Loom.Jobs;

namespace Loom.Bench.Jobs;

/// <summary>The command line of <see cref="JobsRun"/>.</summary>
internal static class JobsCommand
{
    private static readonly string[] AllParts =
    [
        "loom",
        "waiting",
        "steps",
        "hangfire",
        "takeover",
        "schedules",
        "step-time",
        "signals",
        "senders",
        "delayed",
    ];

    private static readonly Option<string[]> Parts = new Option<string[]>("--parts")
    {
        Description = "The first four give jobs per second. Each of the others is one run",
        DefaultValueFactory = _ => AllParts,
        AllowMultipleArgumentsPerToken = true,
    }.AcceptOnlyFromAmong(AllParts);

    private static readonly Option<int> Rounds = Count("--rounds", 3, "Interleaved rounds");
    private static readonly Option<int> Backlog = Count(
        "--backlog",
        256,
        "The most plain jobs that wait or run. Loom gets at least four for each worker"
    );
    private static readonly Option<int> Held = Count("--held", 1000, "Jobs that the killed member holds");
    private static readonly Option<int> Shrink = Count(
        "--shrink",
        1,
        "Divides the sizes of the large runs, for a quick try"
    );

    private static readonly Option<string?> Before = new("--before")
    {
        Description = "The Loom.Bench.dll of an older build. Its members run the parts loom, waiting and steps too",
    };

    private static readonly Option<double> Seconds = new("--seconds")
    {
        Description = "Measured time of a cell. A third as much goes before it, unmeasured",
        DefaultValueFactory = _ => 3,
    };

    private static readonly Option<double> WarmUp = new("--warm-up")
    {
        Description = "Seconds of unmeasured load on each store before the first round",
        DefaultValueFactory = _ => 10,
    };

    private static readonly Option<string> LoomWorkers = new("--loom-workers")
    {
        Description = "Concurrency of a member's worker; several: 16,128",
        DefaultValueFactory = _ => $"{new JobWorkerOptions().MaxConcurrency}",
    };

    private static readonly Option<string> HangfireWorkers = new("--hangfire-workers")
    {
        Description = "Worker counts. Each runs with and without long polling, and the best cell is the baseline",
        DefaultValueFactory = _ => "8,16,32",
    };

    public static Command Create(string commandLine, Option<string> output, Option<string> root)
    {
        Command command = new("jobs", "jobs per second, Loom and Hangfire; takeover of the jobs of a killed member")
        {
            Parts,
            Rounds,
            Seconds,
            WarmUp,
            Backlog,
            LoomWorkers,
            HangfireWorkers,
            Held,
            Shrink,
            Before,
            output,
            root,
        };
        command.SetAction(
            (parsed, token) =>
                Program.WithRootAsync(parsed.GetValue(root)!, directory =>
                    JobsRun.RunAsync(
                        new JobsRun.Options(
                            parsed.GetValue(Parts)!,
                            parsed.GetValue(Rounds),
                            TimeSpan.FromSeconds(parsed.GetValue(Seconds)),
                            TimeSpan.FromSeconds(parsed.GetValue(WarmUp)),
                            parsed.GetValue(Backlog),
                            Program.Numbers(parsed.GetValue(LoomWorkers)!),
                            Program.Numbers(parsed.GetValue(HangfireWorkers)!),
                            parsed.GetValue(Held),
                            parsed.GetValue(Shrink),
                            parsed.GetValue(Before) is { } before ? Path.GetFullPath(before) : null,
                            directory,
                            Program.Output(parsed.GetValue(output)!, "jobs"),
                            commandLine
                        ),
                        token
                    )
                )
        );
        return command;
    }

    private static Option<int> Count(string name, int byDefault, string description)
    {
        Option<int> option = new(name) { Description = description, DefaultValueFactory = _ => byDefault };
        option.Validators.Add(result =>
        {
            if (result.GetValueOrDefault<int>() < 1)
            {
                result.AddError($"{name} must be at least 1.");
            }
        });
        return option;
    }
}
