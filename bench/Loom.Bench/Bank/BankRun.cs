using Loom.Bench.Cluster;
using Loom.TestSupport;
using static System.FormattableString;

namespace Loom.Bench.Bank;

/// <summary>Measures how fairly processes share the hot accounts of a small bank.</summary>
internal sealed class BankRun(BankOptions options)
{
    public async Task<int> RunAsync(CancellationToken token)
    {
        List<BankCell> cells = [];
        foreach (IGrouping<bool, Workload> stage in options.Workloads.GroupBy(workload => workload.IsWan))
        {
            await using BankSystem system = stage.Key
                ? new(Path.Combine(options.Root, "wan"), options.Wan, clientUrl: null)
                : new(
                    Path.Combine(options.Root, "rival"),
                    wan: null,
                    Invariant($"http://127.0.0.1:{FreePorts.Take()}")
                );
            await system.StartAsync(options.Records, token);
            foreach (Workload workload in stage)
            {
                cells.Add(await MeasureAsync(system, workload, token));
            }
        }

        await Report.WriteAsync(options.Output, BankReport.Text(options, cells), token);
        return 0;
    }

    private async Task<BankCell> MeasureAsync(BankSystem system, Workload workload, CancellationToken token)
    {
        if (options.WarmUp > TimeSpan.Zero)
        {
            await system.RunAsync(workload, options.WarmUp, token);
        }

        BankCell cell = new(workload);
        while (cell.Turns.Count < options.Rounds)
        {
            Turn turn = await system.RunAsync(workload, workload.IsWan ? options.WanDuration : options.Duration, token);
            cell.Turns.Add(turn);
            await Console.Error.WriteLineAsync(
                Invariant(
                    $"{workload.Name}: {turn.PerSecond:N0}/s, CPU {turn.CpuMicrosecondsPerOperation:N0} µs, {turn.BytesPerOperation:N0} B, {turn.Failed} failed. {turn.FirstError}"
                ),
                CancellationToken.None
            );
        }

        await system.CheckSumAsync(token);
        return cell;
    }
}
