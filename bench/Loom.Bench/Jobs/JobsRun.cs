using Loom.Bench.Cluster;

namespace Loom.Bench.Jobs;

/// <summary>Jobs per second of Loom and of Hangfire in interleaved rounds, and then the takeovers.</summary>
internal static class JobsRun
{
    public static async Task<int> RunAsync(Options options, CancellationToken token)
    {
        List<JobCell> cells = await RatesAsync(options, token);
        List<Takeover> takeovers = [];
        if (options.Parts.Contains("takeover"))
        {
            foreach (bool ofLeader in new[] { true, false })
            {
                string root = Path.Combine(options.Root, $"takeover-{takeovers.Count}");
                takeovers.Add(await TakeoverRun.RunAsync(ofLeader, options.Held, root, token));
                Console.Error.WriteLine(takeovers[^1]);
            }
        }

        string text = JobsReport.Text(options, cells, takeovers, await AtScaleAsync(options, token));
        await Report.WriteAsync(options.Output, text, token);
        return takeovers.All(takeover => takeover is { Last: not null, Audit.IsClean: true }) ? 0 : 1;
    }

    private static async Task<List<string>> AtScaleAsync(Options options, CancellationToken token)
    {
        List<string> lines = [];
        string Root() => Path.Combine(options.Root, $"scale-{lines.Count}");
        foreach (int concurrency in options.Parts.Contains("schedules") ? (int[])[16, 64] : [])
        {
            lines.Add(await JobsAtScale.SchedulesAsync(Root(), concurrency, token));
        }

        (string Part, Func<string, int, CancellationToken, Task<string>> RunAsync, int Size)[] runs =
        [
            ("step-time", StepsAtScale.StepTimeAsync, 100),
            ("signals", StepsAtScale.SignalsAsync, 100_000),
            ("senders", StepsAtScale.SendersAsync, 960),
            ("delayed", JobsAtScale.DelayedAsync, 1_000_000),
        ];
        foreach (
            (_, Func<string, int, CancellationToken, Task<string>> runAsync, int size) in runs.Where(run =>
                options.Parts.Contains(run.Part)
            )
        )
        {
            lines.Add(await runAsync(Root(), options.Shrunk(size), token));
        }

        return lines;
    }

    private static async Task<List<JobCell>> RatesAsync(Options options, CancellationToken token)
    {
        await using JobsPeer loom = new(Path.Combine(options.Root, "loom"));
        await using HangfirePeer hangfire = new(Path.Combine(options.Root, "postgres"));
        await using JobsPeer before = new(Path.Combine(options.Root, "before"), options.Before);
        List<JobCell> cells = [];
        foreach (JobCell cell in CellsOf(loom, options, token))
        {
            JobCell? old = options.Before is null
                ? null
                : CellsOf(before, options, token).ElementAt(cells.Count / 2) with
                {
                    Name = $"Before: {cell.Name}",
                };
            cells.AddRange(old is null ? [cell] : [old, cell with { Before = old }]);
        }

        await (cells.Count > 0 ? loom.StartAsync(token) : Task.CompletedTask);
        await (cells.Count > 0 && options.Before is not null ? before.StartAsync(token) : Task.CompletedTask);
        if (options.Parts.Contains("hangfire"))
        {
            await hangfire.StartAsync(token);
            cells.AddRange(
                options.HangfireWorkers.SelectMany(workers => CellsOf(hangfire, workers, options.Backlog, token))
            );
        }

        // One cell of each load. The last one of plain jobs runs in all members, so each process compiles that code.
        foreach (JobCell cell in cells.GroupBy(cell => cell.Name.Split(',')[0], (_, ofStore) => ofStore.Last()))
        {
            await cell.MeasureAsync(new JobLoad(cell.Workers, cell.Backlog, options.WarmUp, TimeSpan.Zero));
        }

        for (int round = 1; round <= options.Rounds; round++)
        {
            // Every other round runs backwards, so that no cell always inherits the same cell's background work.
            foreach (JobCell cell in round % 2 == 1 ? cells : Enumerable.Reverse(cells))
            {
                JobLoad load = new(cell.Workers, cell.Backlog, options.Measured / 3, options.Measured);
                JobResult rate = await cell.MeasureAsync(load);
                cell.Rates.Add(rate);
                Console.Error.WriteLine($"round {round}: {cell.Name}, {cell.Workers} workers: {rate.PerSecond:N0}/s");
            }
        }

        return cells;
    }

    private static IEnumerable<JobCell> CellsOf(JobsPeer loom, Options options, CancellationToken token)
    {
        foreach (int workers in options.Parts.Contains("loom") ? options.LoomWorkers : [])
        {
            // A smaller backlog would leave a wide worker without jobs.
            int backlog = Math.Max(options.Backlog, 4 * workers);
            yield return new("Loom, in one member (the leader)", true, workers, backlog, load =>
                loom.MeasureAsync(load, false, false, token)
            );
            yield return new("Loom, in all three members", true, workers, backlog, load =>
                loom.MeasureAsync(load, true, false, token)
            );
        }

        if (options.Parts.Contains("waiting"))
        {
            yield return new(
                "Loom with jobs that wait, in the leader",
                true,
                options.Shrunk(2000),
                options.Shrunk(20_000),
                load => loom.DrainAsync(load, token)
            );
        }

        if (options.Parts.Contains("steps"))
        {
            yield return new("Loom with seven steps in a row, in the leader", true, 64, 64, load =>
                loom.MeasureAsync(load, false, true, token)
            );
        }
    }

    /// <summary>Long polling sends a NOTIFY with each enqueue, which can cost throughput. So both ways are tried.</summary>
    private static JobCell[] CellsOf(HangfirePeer hangfire, int workers, int backlog, CancellationToken token) =>
        [
            new("Hangfire, long polling", false, workers, backlog, load => hangfire.MeasureAsync(load, true, token)),
            new("Hangfire, no long polling", false, workers, backlog, load =>
                hangfire.MeasureAsync(load, false, token)
            ),
        ];

    /// <summary>See <see cref="JobsCommand"/>.</summary>
    internal sealed record Options(
        string[] Parts,
        int Rounds,
        TimeSpan Measured,
        TimeSpan WarmUp,
        int Backlog,
        int[] LoomWorkers,
        int[] HangfireWorkers,
        int Held,
        int Shrink,
        string? Before,
        string Root,
        string Output,
        string CommandLine
    )
    {
        public int Shrunk(int size) => Math.Max(1, size / Shrink);
    }
}

/// <summary>One row of the table, with the result of each round.</summary>
internal sealed record JobCell(
    string Name,
    bool IsLoom,
    int Workers,
    int Backlog,
    Func<JobLoad, Task<JobResult>> MeasureAsync
)
{
    /// <summary>The same load on the older build.</summary>
    public JobCell? Before { get; init; }

    public List<JobResult> Rates { get; } = [];

    /// <summary>The round in the middle, by jobs per second.</summary>
    public JobResult Median => Rates.OrderBy(rate => rate.PerSecond).ElementAt(Rates.Count / 2);
}
