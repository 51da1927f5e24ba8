using Loom.Bench.Cluster;
using static System.FormattableString;

namespace Loom.Bench.EfCore;

/// <summary>What <see cref="FreshnessRun"/> takes from the command line.</summary>
/// <param name="Rows">The number of rows in all tables together.</param>
/// <param name="Seconds">The measured time of one turn.</param>
/// <param name="WarmUp">The unmeasured time before the first turn.</param>
/// <param name="Npgsql">More settings for Npgsql's connection string.</param>
/// <param name="Root">The directory for the data.</param>
/// <param name="Output">The path of the page, without its extension.</param>
/// <param name="CommandLine">The command, for the page.</param>
internal sealed record ShopOptions(
    int Rows,
    int Seconds,
    TimeSpan WarmUp,
    string Npgsql,
    string Root,
    string Output,
    string CommandLine
)
{
    /// <summary>The start of a page, which says what was run, and where.</summary>
    public string Heading =>
        Invariant(
            $"`{CommandLine}`\n\nCommit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. {Rows:N0} rows in four tables with random keys. Npgsql has {(Npgsql.Length == 0 ? "its default settings" : $"`{Npgsql}`")}."
        );
}
