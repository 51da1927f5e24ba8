using Loom.Bench.Cluster;
using Loom.Bench.Wan;
using static System.FormattableString;

namespace Loom.Bench.Bank;

/// <summary>The text of bench/results/bank.md.</summary>
internal static class BankReport
{
    public static string Text(BankOptions options, List<BankCell> cells)
    {
        BankCell[] local = [.. cells.Where(cell => cell.Workload.HasOneProcess)];
        BankCell[] rivals = [.. cells.Where(cell => cell.Workload.HasRivalClient)];
        BankCell[] wan = [.. cells.Where(cell => cell.Workload.IsWan)];
        string[] lines =
        [
            .. Introduction(options),
            .. local.Length > 0 ? LocalTable(options, local) : [],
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
                $"Figures are medians of {options.Rounds} interleaved rounds, after a warm-up of {options.WarmUp.TotalSeconds} s. A ratio is the median of the rounds' ratios. Failed calls and the slowest call are those of all rounds."
            ),
            "CPU is that of all servers and the callers, for one operation. Bytes are what the callers' process allocates for one operation, which includes an embedded member.",
            "",
            Invariant(
                $"- Loom has three members in three processes, and a write is flushed on two. Its options are the defaults, except for a quota of {LoomSettings.QuotaBytes >> 30} GiB and an election timeout of {LoomSettings.ElectionTimeout.TotalSeconds} s."
            ),
            $"- PostgreSQL has two standbys, and a write is flushed on the primary and one standby. It runs with `{string.Join("` and `", PostgresSystem.Settings)}`. Each caller has a connection with prepared statements.",
            "  A transfer is one pipelined batch of three updates. With the logic in C#, one batch reads and locks the rows, and a second one writes and commits.",
        ];

    private static string[] LocalTable(BankOptions options, BankCell[] cells) =>
        [
            "",
            "## In one datacenter",
            "",
            Invariant(
                $"A round lasts {options.Duration.TotalSeconds} s. Callers use the leader or the primary, and lists ask no quorum. The newest 20 are the end of the index of balances, read backwards. The later page is the second one of 50 records."
            ),
            "Each round of loading fills a new map or table that has its indexes already, beside those of the earlier rounds. PostgreSQL loads with a binary `COPY`.",
            "",
            "| workload | callers | system | per second in each round | median | CPU µs | bytes | failed calls | rate / PostgreSQL | CPU / PostgreSQL | rate / PostgreSQL with C# | CPU / before | written to files, B |",
            "|---|---|---|---|---|---|---|---|---|---|---|---|---|",
            .. cells.Select(cell => LocalRow(cell, cells)),
        ];

    private static string LocalRow(BankCell cell, BankCell[] cells)
    {
        BankCell? sql = Baseline(cell, cells, TransferLogic.Sql);
        double? rate = cell.RatioTo(sql, turn => turn.PerSecond);
        double? cpu = cell.RatioTo(sql, turn => turn.CpuMicrosecondsPerOperation);
        double? rateToCSharp = cell.RatioTo(Baseline(cell, cells, TransferLogic.CSharp), turn => turn.PerSecond);
        BankCell? before = cells.FirstOrDefault(other =>
            other.Workload == cell.Workload && other.System is EmbeddedSystem { IsEarlierBuild: true }
        );
        double? cpuToBefore = cell.RatioTo(before, turn => turn.CpuMicrosecondsPerOperation);

        // Files are written in bursts, which a median would leave out.
        double written = cell.Turns.Average(turn => turn.WrittenBytesPerOperation);
        string callers = cell.Workload.Operation == BankOperation.Load ? "" : Invariant($"{cell.Workload.Callers}");
        return Invariant(
            $"| {cell.Workload.Title} | {callers} | {cell.System.Title} | {Figures(cell)} | {rate:0.00#} | {cpu:0.00} | {rateToCSharp:0.00} | {cpuToBefore:0.00} | {written:#,#} |"
        );
    }

    /// <summary>Returns PostgreSQL's cell of the same workload, or null if it did not run or is the cell itself.</summary>
    private static BankCell? Baseline(BankCell cell, BankCell[] cells, TransferLogic logic) =>
        cells.FirstOrDefault(other =>
            other != cell
            && other.Workload == cell.Workload
            && other.System is PostgresSystem postgres
            && postgres.Logic == logic
        );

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
        double? slowest = cell.Turns.Max(turn => turn.SlowestMilliseconds);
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
        double? slowest = cell.Turns.Max(turn => turn.SlowestMilliseconds);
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
