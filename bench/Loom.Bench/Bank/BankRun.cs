using Loom.Bench.Cluster;
using Loom.TestSupport;
using static System.FormattableString;

namespace Loom.Bench.Bank;

/// <summary>Measures the lists and transactions of a small bank on Loom and on PostgreSQL, by turns.</summary>
internal sealed class BankRun(BankOptions options)
{
    public static readonly string[] SystemNames = ["postgres", "postgres-csharp", "embedded", "client"];

    private readonly List<BankCell> cells = [];

    public async Task<int> RunAsync(CancellationToken token)
    {
        foreach (IGrouping<string, Workload> stage in options.Workloads.GroupBy(StageOf))
        {
            await RunStageAsync(Path.Combine(options.Root, stage.Key), [.. stage], token);
        }

        if (cells.Count == 0)
        {
            await Console.Error.WriteLineAsync(
                "None of these systems runs any of these workloads. See --help.",
                CancellationToken.None
            );
            return 1;
        }

        await Report.WriteAsync(options.Output, BankReport.Text(options, cells), token);
        return 0;
    }

    /// <summary>
    /// The workloads of a stage share their servers. Loading has its own, because it leaves a bank behind in each round,
    /// and the other workloads must find only one.
    /// </summary>
    private static string StageOf(Workload workload) =>
        workload switch
        {
            { Operation: BankOperation.Load } => "load",
            { IsWan: true } => "wan",
            { HasRivalClient: true } => "rival",
            _ => "local",
        };

    private BankSystem CreateSystem(string name, string directory, Workload workload) =>
        name switch
        {
            "postgres" => new PostgresSystem(directory, TransferLogic.Sql),
            "postgres-csharp" => new PostgresSystem(directory, TransferLogic.CSharp),
            "embedded" => new EmbeddedSystem(
                directory,
                workload.IsWan ? options.Wan : null,
                workload.HasRivalClient ? Invariant($"http://127.0.0.1:{FreePorts.Take()}") : null
            ),
            "before" => new EmbeddedSystem(directory, wan: null, clientUrl: null, options.Before),
            "client" => new ClientSystem(directory),
            _ => throw new ArgumentOutOfRangeException(nameof(name)),
        };

    private async Task RunStageAsync(string directory, Workload[] workloads, CancellationToken token)
    {
        BankSystem[] systems =
        [
            .. options
                .Systems.Concat(options.Before is null ? [] : ["before"])
                .Select(name => CreateSystem(name, Path.Combine(directory, name), workloads[0]))
                .Where(system => workloads.Any(system.Supports)),
        ];
        try
        {
            foreach (BankSystem system in systems)
            {
                await Console.Error.WriteLineAsync($"starting and loading {system.Title}", CancellationToken.None);
                await system.StartAsync(token);
                await system.LoadAsync(options.Records, token);
            }

            foreach (Workload workload in workloads)
            {
                BankCell[] row =
                [
                    .. systems
                        .Where(system => system.Supports(workload))
                        .Select(system => new BankCell(workload, system)),
                ];
                await MeasureAsync(row, token);
                cells.AddRange(row);
            }
        }
        finally
        {
            foreach (BankSystem system in systems)
            {
                await system.DisposeAsync();
            }
        }
    }

    private async Task MeasureAsync(BankCell[] row, CancellationToken token)
    {
        foreach (BankCell cell in row.Where(NeedsWarmUp))
        {
            await cell.System.RunAsync(cell.Workload, options.WarmUp, token);
        }

        for (int round = 0; round < options.Rounds; round++)
        {
            // Each round starts with another system, so that none is always the first.
            for (int i = 0; i < row.Length; i++)
            {
                await TakeTurnAsync(row[(round + i) % row.Length], token);
            }
        }

        foreach (BankCell cell in row.Where(cell => cell.Workload.Writes))
        {
            await cell.System.CheckSumAsync(token);
        }
    }

    /// <summary>Loading is warm already, because each system has loaded a bank when it started.</summary>
    private bool NeedsWarmUp(BankCell cell) =>
        options.WarmUp > TimeSpan.Zero && cell.Workload.Operation != BankOperation.Load;

    private async Task TakeTurnAsync(BankCell cell, CancellationToken token)
    {
        Workload workload = cell.Workload;
        Turn turn =
            workload.Operation == BankOperation.Load
                ? await cell.System.LoadAsync(options.Records, token)
                : await cell.System.RunAsync(workload, workload.IsWan ? options.WanDuration : options.Duration, token);
        cell.Turns.Add(turn);
        await Console.Error.WriteLineAsync(
            Invariant(
                $"{workload.Name}, {cell.System.Title}: {turn.PerSecond:N0}/s, CPU {turn.CpuMicrosecondsPerOperation:N0} µs, {turn.BytesPerOperation:N0} B, {turn.Failed} failed. {turn.FirstError}"
            ),
            CancellationToken.None
        );
    }
}
