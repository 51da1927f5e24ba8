using Loom.Bench.Cluster;
using Loom.Bench.Wan;
using static System.FormattableString;

namespace Loom.Bench.Bank;

/// <summary>The text of bench/results/bank.md.</summary>
internal static class BankReport
{
    public static string Text(BankOptions options, List<BankCell> cells)
    {
        BankCell[] rivals = [.. cells.Where(cell => !cell.Workload.IsWan)];
        BankCell[] wan = [.. cells.Where(cell => cell.Workload.IsWan)];
        string[] lines =
        [
            .. Introduction(options),
            .. rivals.Length > 0 ? RivalTable(options, rivals) : [],
            .. wan.Length > 0 ? WanTable(options, wan) : [],
        ];
        return string.Join('\n', lines) + "\n";
    }

    private static string[] Introduction(BankOptions options) =>
        [
            $"`{options.CommandLine}`",
            "",
            Invariant($"Commit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}."),
            "",
            Invariant(
                $"The bank has {options.Records:N0} accounts of {Account.JsonBytes} B, with an index on the customer and one on the balance. A transfer changes three accounts. After the transfers, the sum of all balances was unchanged."
            ),
            Invariant(
                $"Figures are medians of {options.Rounds} rounds, after a warm-up of {options.WarmUp.TotalSeconds} s. Failed calls and the slowest call are those of all rounds."
            ),
            "CPU is that of all servers and the callers, for one operation. Bytes are what the callers' process allocates for one operation, which includes an embedded member.",
            "",
            Invariant(
                $"Loom has three members in three processes, and a write is flushed on two. Its options are the defaults, except for a quota of {LoomSettings.QuotaBytes >> 30} GiB and an election timeout of {LoomSettings.ElectionTimeout.TotalSeconds} s."
            ),
        ];

    private static string[] RivalTable(BankOptions options, BankCell[] cells) =>
        [
            "",
            "## A client beside a member",
            "",
            Invariant(
                $"A round lasts {options.Duration.TotalSeconds} s. The leader's process and a process with Loom.Client make transfers through one account at the same time. The last column divides the client's transfers by the member's."
            ),
            "",
            "| workload | callers in each | per second in each round | median | CPU µs | bytes | failed calls | slowest call, ms | client / member |",
            "|---|---|---|---|---|---|---|---|---|",
            .. cells.Select(RivalRow),
        ];

    private static string RivalRow(BankCell cell)
    {
        double slowest = cell.Turns.Max(turn => turn.SlowestMilliseconds);
        double ratio = cell.Median(turn => turn.Callers[1].PerSecond / turn.Callers[0].PerSecond);
        return Invariant(
            $"| {cell.Workload.Title} | {cell.Workload.Callers} | {Figures(cell)} | {slowest:N0} | {ratio:0.00} |"
        );
    }

    private static string[] WanTable(BankOptions options, BankCell[] cells) =>
        [
            "",
            "## In three datacenters",
            "",
            Invariant(
                $"A round lasts {options.WanDuration.TotalSeconds} s. Each datacenter has one embedded member with callers. The leader is in west, with round trips of {options.Wan.Between(Links.Leader, 0)} ms to east and {options.Wan.Between(Links.Leader, 2)} ms to south. East and south are {options.Wan.Between(0, 2)} ms apart."
            ),
            "The last three columns are each datacenter's share of the commits.",
            "",
            "| workload | callers in each | per second in each round | median | CPU µs | bytes | failed calls | slowest call, ms | east | west | south |",
            "|---|---|---|---|---|---|---|---|---|---|---|",
            .. cells.Select(WanRow),
        ];

    private static string WanRow(BankCell cell)
    {
        double slowest = cell.Turns.Max(turn => turn.SlowestMilliseconds);
        return Invariant(
            $"| {cell.Workload.Title} | {cell.Workload.Callers} | {Figures(cell)} | {slowest:N0} | {Share(0):P0} | {Share(1):P0} | {Share(2):P0} |"
        );

        double Share(int member) => cell.Median(turn => turn.Callers[member].PerSecond / turn.PerSecond);
    }

    /// <summary>The five columns that both tables have.</summary>
    private static string Figures(BankCell cell)
    {
        string rounds = string.Join(" · ", cell.Turns.Select(turn => Invariant($"{turn.PerSecond:N0}")));
        double rate = cell.Median(turn => turn.PerSecond);
        double cpu = cell.Median(turn => turn.CpuMicrosecondsPerOperation);
        double bytes = cell.Median(turn => turn.BytesPerOperation);
        return Invariant($"{rounds} | {rate:N0} | {cpu:N1} | {bytes:N0} | {cell.Turns.Sum(turn => turn.Failed):N0}");
    }
}
