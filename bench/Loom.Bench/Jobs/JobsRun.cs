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

        lines.AddRange(options.Parts.Contains("graphs") ? [await JobsAtScale.GraphsAsync(Root(), token)] : []);
        lines.AddRange(options.Parts.Contains("delayed") ? [await JobsAtScale.DelayedAsync(Root(), token)] : []);
        return lines;
    }

    private static async Task<List<JobCell>> RatesAsync(Options options, CancellationToken token)
    {
        await using JobsPeer loom = new(Path.Combine(options.Root, "loom"));
        await using HangfirePeer hangfire = new(Path.Combine(options.Root, "postgres"));
        List<JobCell> cells = [];
        if (options.Parts.Contains("loom"))
        {
            await loom.StartAsync(token);
            cells.AddRange(options.LoomWorkers.SelectMany(workers => CellsOf(loom, workers, token)));
        }

        if (options.Parts.Contains("hangfire"))
        {
            await hangfire.StartAsync(token);
            cells.AddRange(options.HangfireWorkers.SelectMany(workers => CellsOf(hangfire, workers, token)));
        }

        // The last cell of Loom runs jobs in all members, so each process compiles that code.
        foreach (JobCell cell in cells.GroupBy(cell => cell.Name.Split(',')[0], (_, ofStore) => ofStore.Last()))
        {
            await cell.MeasureAsync(new JobLoad(cell.Workers, options.Backlog, options.WarmUp, TimeSpan.Zero));
        }

        for (int round = 1; round <= options.Rounds; round++)
        {
            // Every other round runs backwards, so that no cell always inherits the same cell's background work.
            foreach (JobCell cell in round % 2 == 1 ? cells : Enumerable.Reverse(cells))
            {
                JobLoad load = new(cell.Workers, options.Backlog, options.Measured / 3, options.Measured);
                JobRate rate = await cell.MeasureAsync(load);
                cell.Rates.Add(rate);
                Console.Error.WriteLine($"round {round}: {cell.Name}, {cell.Workers} workers: {rate.PerSecond:N0}/s");
            }
        }

        return cells;
    }

    private static JobCell[] CellsOf(JobsPeer loom, int workers, CancellationToken token) =>
        [
            new("Loom, in one member (the leader)", true, workers, load => loom.MeasureAsync(load, false, token)),
            new("Loom, in all three members", true, workers, load => loom.MeasureAsync(load, true, token)),
        ];

    /// <summary>Long polling sends a NOTIFY with each enqueue, which can cost throughput. So both ways are tried.</summary>
    private static JobCell[] CellsOf(HangfirePeer hangfire, int workers, CancellationToken token) =>
        [
            new("Hangfire, long polling", false, workers, load => hangfire.MeasureAsync(load, true, token)),
            new("Hangfire, no long polling", false, workers, load => hangfire.MeasureAsync(load, false, token)),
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
        string Root,
        string Output,
        string CommandLine
    );
}

/// <summary>One row of the table, with the result of each round.</summary>
internal sealed record JobCell(string Name, bool IsLoom, int Workers, Func<JobLoad, Task<JobRate>> MeasureAsync)
{
    public List<JobRate> Rates { get; } = [];

    /// <summary>The round in the middle, by jobs per second.</summary>
    public JobRate Median => Rates.OrderBy(rate => rate.PerSecond).ElementAt(Rates.Count / 2);
}
