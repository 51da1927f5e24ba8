using Hangfire;
using Hangfire.PostgreSql;
using Loom.Bench.Cluster;
using Loom.Jobs;
using static System.FormattableString;

namespace Loom.Bench.Jobs;

/// <summary>The text of bench/results/jobs.md.</summary>
internal static class JobsReport
{
    public static string Text(
        JobsRun.Options options,
        List<JobCell> cells,
        List<Takeover> takeovers,
        List<string> atScale
    )
    {
        string[] lines =
        [
            $"`{options.CommandLine}`",
            "",
            Invariant($"Commit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}."),
            .. cells.Count > 0 ? Rates(options, cells) : [],
            .. takeovers.Count > 0 ? Takeovers(options, takeovers) : [],
            .. atScale.Count > 0 ? ["", "## At scale", "", .. atScale.Select(line => $"- {line}")] : (string[])[],
        ];
        return string.Join('\n', lines) + "\n";
    }

    private static string[] Rates(JobsRun.Options options, List<JobCell> cells)
    {
        double? best = cells.Where(cell => !cell.IsLoom).Max(cell => (double?)cell.Median.PerSecond);
        return
        [
            "",
            "## Jobs per second",
            "",
            $"Each job is enqueued by its own call, claimed and completed. It has {JobLoad.PayloadBytes} bytes and does nothing. Its handler returns, and the worker completes it.",
            "A process has as many producers as workers. They pause while the backlog is full. Jobs that wait are all enqueued before the clock starts.",
            .. options.Before is null
                ? (string[])[]
                : [$"Before: the members run `{options.Before}`. The last two columns are ratios to it."],
            Invariant(
                $"Interleaved rounds: {options.Rounds} of {options.Measured.TotalSeconds} s, after a warm-up of {options.WarmUp.TotalSeconds} s. Ratio = median / the best median of Hangfire."
            ),
            "",
            $"- Loom: three embedded members in three processes, with default options. A write is flushed on two of them. A worker runs {new JobWorkerOptions().MaxConcurrency} jobs at once by default.",
            "  A job needs three writes, and one for each step. The writes of one process share log entries.",
            $"- Hangfire {VersionOf<BackgroundJobServer>()} with Hangfire.PostgreSql {VersionOf<PostgreSqlStorage>()}, in one process. PostgreSQL 15 has two standbys. A write is flushed on the primary and one standby.",
            "  Statements are prepared, the pool has 250 connections, and an idle worker polls every 50 ms.",
            "",
            "| producers and workers | workers in a process | backlog | jobs/s in each round | median | ratio | log entries per job | CPU µs per job, all members | rate / before | CPU / before |",
            "|---|---|---|---|---|---|---|---|---|---|",
            .. cells.Select(cell => Row(cell, best)),
        ];
    }

    private static string Row(JobCell cell, double? best)
    {
        string rounds = string.Join(" · ", cell.Rates.Select(rate => Invariant($"{rate.PerSecond:N0}")));
        (JobResult median, JobResult? before) = (cell.Median, cell.Before?.Median);
        return Invariant(
            $"| {cell.Name} | {cell.Workers} | {cell.Backlog} | {rounds} | {median.PerSecond:N0} | {median.PerSecond / best:0.00} | {median.EntriesPerJob:0.00} | {median.CpuMicrosPerJob:N0} | {median.PerSecond / before?.PerSecond:0.00} | {median.CpuMicrosPerJob / before?.CpuMicrosPerJob:0.00} |"
        );
    }

    private static string[] Takeovers(JobsRun.Options options, List<Takeover> takeovers) =>
        [
            "",
            "## Takeover",
            "",
            Invariant($"One member holds {options.Held:N0} jobs with progress. Its `SilenceTimeout` is 1 s."),
            "It gets kill -9. The workers of the two others complete each job with a result key.",
            "",
            "| killed | first job completed, s | all completed, s | lost | finished twice | progress not seen | still open |",
            "|---|---|---|---|---|---|---|",
            .. takeovers.Select(t =>
                $"| {t.Killed} | {Seconds(t.First)} | {Seconds(t.Last)} | {t.Audit.Lost} | {t.Audit.Twice} | {t.Audit.WithoutProgress} | {t.Audit.StillOpen} |"
            ),
        ];

    private static string Seconds(TimeSpan? time) =>
        time is { } known
            ? Invariant($"{known.TotalSeconds:0.0}")
            : Invariant($"more than {JobLoad.Timeout.TotalSeconds}");

    private static string? VersionOf<T>() => typeof(T).Assembly.GetName().Version?.ToString(3);
}
