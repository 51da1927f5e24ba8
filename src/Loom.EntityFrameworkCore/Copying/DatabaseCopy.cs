using System.Data.Common;
using System.Globalization;
using Loom.EntityFrameworkCore.Ado;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Services;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.Logging;

namespace Loom.EntityFrameworkCore.Copying;

/// <summary>One call of <c>CopyToAsync</c>.</summary>
/// <remarks>
/// It keeps no record of how far it has come, which could be lost or wrong. The target's rows are that record: a call
/// accepts a target whose rows are all in the source, and inserts the others. Each stage can be repeated.
/// </remarks>
internal sealed class DatabaseCopy(CopyEnd source, CopyEnd target, IProgress<LoomCopyProgress>? progress)
{
    private const string StartAgain =
        "delete the target with Database.EnsureDeletedAsync() if nothing else needs its rows, and copy to a new one";

    private readonly List<string> warnings = [];
    private List<TableCopy> tables = [];

    // What an error must tell: the work that was under way, and whether this call may have changed the target.
    private string work = "comparing the models";
    private bool hasWritten;

    public static async Task<LoomCopyResult> RunAsync(
        DbContext source,
        DbContext target,
        IProgress<LoomCopyProgress>? progress,
        CancellationToken ct
    )
    {
        DatabaseCopy copy = new(EndOf(source, ct), EndOf(target, ct), progress);
        List<DbContext> opened = [];
        try
        {
            copy.Plan();
            foreach (DbContext context in (DbContext[])[source, target])
            {
                copy.work = context == source ? "opening the source" : "opening the target";
                await context.Database.OpenConnectionAsync(ct).ConfigureAwait(false);
                opened.Add(context);
            }

            return await copy.CopyAsync().ConfigureAwait(false);
        }
        catch (Exception error) when (error is not (LoomCopyException or OperationCanceledException))
        {
            throw copy.Stopped(DbErrors.Translate(error) ?? error);
        }
        finally
        {
            foreach (DbContext context in opened)
            {
                await context.Database.CloseConnectionAsync().ConfigureAwait(false);
            }
        }
    }

    private static CopyEnd EndOf(DbContext context, CancellationToken ct) =>
        context.Database switch
        {
            DatabaseFacade database when !database.IsRelational() => throw LoomCopyException.Refused(
                $"The provider {database.ProviderName} is not relational, so it has no tables",
                "Read its entities, and add them to the other context"
            ),
            DatabaseFacade database
                when (database.CurrentTransaction ?? (object?)System.Transactions.Transaction.Current) is not null =>
                throw LoomCopyException.Refused(
                    "A copy commits in steps, so it cannot be a part of a transaction",
                    "Call it outside of the transaction"
                ),
            DatabaseFacade database when database.GetDbConnection() is LoomConnection loom => new LoomEnd(
                context,
                loom,
                ct
            ),
            { ProviderName: PostgresEnd.Provider } => new PostgresEnd(context, ct),
            { ProviderName: SqliteEnd.Provider } => new SqliteEnd(context, ct),
            _ => new SqlEnd(context, ct),
        };

    private static string Number(long count) => count.ToString("N0", CultureInfo.InvariantCulture);

    /// <summary>Npgsql returns a list as an array or a <c>List</c>.</summary>
    private static long Weigh(object? value) =>
        value is System.Collections.IList list and not byte[] ? list.Cast<object?>().Sum(Weigh) : Values.Weigh(value);

    private void Plan()
    {
        tables = TableOrder.Of(new ModelMatch(source, target, warnings).Pair());
        if (target.GetType() == typeof(SqlEnd))
        {
            warnings.Add(
                "The target's id counters were not raised, because Loom does not know its provider. Raise them before the first insert."
            );
        }
    }

    private async Task<LoomCopyResult> CopyAsync()
    {
        await SurveyAsync().ConfigureAwait(false);
        if (await FindOtherRowsAsync().ConfigureAwait(false) is { } differing)
        {
            await RemoveSeedsAsync(differing).ConfigureAwait(false);
        }

        foreach (TableCopy table in tables)
        {
            await InsertAsync(table).ConfigureAwait(false);
        }

        foreach (TableCopy table in tables.Where(one => one.HasLinks))
        {
            await LinkAsync(table).ConfigureAwait(false);
        }

        Dictionary<string, long> counts = [];
        foreach (TableCopy table in tables)
        {
            UsedIds ids = new(table);
            counts[table.ToString()] = await CompareAsync(table, ids).ConfigureAwait(false);
            work = $"raising the id counters of {table}";
            await ids.RaiseCountersAsync(source, target).ConfigureAwait(false);
        }

        ILogger log = target.Context.GetService<IDiagnosticsLogger<DbLoggerCategory.Migrations>>().Logger;
        warnings.ForEach(warning => log.LogWarning(ProviderEvents.CopyIncomplete, "CopyToAsync: {Warning}", warning));
        return new(counts, warnings);
    }

    /// <summary>Counts the rows on both ends, and looks for data that the source's model does not map.</summary>
    private async Task SurveyAsync()
    {
        work = "listing the tables of the source";
        foreach (string name in await source.UnmappedTablesAsync().ConfigureAwait(false))
        {
            warnings.Add($"The table {name} was not copied, because the source's model does not map it.");
        }

        foreach (TableCopy table in tables)
        {
            work = $"counting {table} in the source";
            table.SourceRows = await source.CountAsync(table.Source).ConfigureAwait(false);
            warnings.AddRange(
                (await source.StoredColumnsAsync(table.Source).ConfigureAwait(false))
                    .Except(table.Source.Columns.Select(column => column.Name), StringComparer.OrdinalIgnoreCase)
                    .Select(name =>
                        $"The column {table}.{name} was not copied, because the source's model does not map it."
                    )
            );
            warnings.AddRange(
                from name in await source.NamedUpdatesAsync(table.Source).ConfigureAwait(false)
                select $"The target does not know that the update '{name}' has run on {table}. Remove that call from the application, or it changes the rows again."
            );
            work =
                $"counting {table} in the target, whose tables Database.MigrateAsync() or EnsureCreatedAsync() must have created";
            table.EarlierRows = await target.CountAsync(table.Target).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the first table in which the target has a row that the source lacks, or has with other values.</summary>
    private async Task<TableCopy?> FindOtherRowsAsync()
    {
        foreach (TableCopy table in tables.Where(one => one.EarlierRows > 0))
        {
            long unexplained = table.EarlierRows;
            await foreach (List<object?[]> rows in StepsAsync(table, LoomCopyStage.Checking).ConfigureAwait(false))
            {
                Dictionary<string, object?[]> stored = await StoredAsync(table, rows).ConfigureAwait(false);
                int same = rows.Count(row =>
                    stored.TryGetValue(table.KeyOf(row), out object?[]? twin)
                    && table.Matches(twin, row, Enumerable.Range(0, row.Length))
                );
                unexplained -= same;
                if (unexplained <= 0 || same < stored.Count)
                {
                    break;
                }
            }

            if (unexplained > 0)
            {
                return table;
            }
        }

        return null;
    }

    /// <summary>Empties a target that has only the rows of <c>HasData</c>, and refuses any other.</summary>
    private async Task RemoveSeedsAsync(TableCopy differing)
    {
        work = "replacing the rows of HasData in the target";
        TargetSeeds seeds = new(target);
        List<(TableCopy Table, List<object?[]> Rows)> found = [];
        foreach (TableCopy table in tables.Where(one => one.EarlierRows > 0))
        {
            found.Add((table, await seeds.FindAsync(table).ConfigureAwait(false)));
        }

        // A table that differs only by its seeds is not the one to name.
        if (
            found.Where(one => one.Rows.Count < one.Table.EarlierRows).Select(one => one.Table).ToList() is [_, ..] used
        )
        {
            throw LoomCopyException.Refused(
                $"The target holds other data: {(used.Contains(differing) ? differing : used[0])} has rows that differ from those of the source",
                $"Either the target is in use, or the source has changed since an earlier copy. Check that it is the right database. Then {StartAgain}"
            );
        }

        hasWritten = true;
        foreach ((TableCopy table, List<object?[]> rows) in found.Where(one => one.Table.HasLinks))
        {
            await target.UpdateAsync(table.To, table.Linked, rows.ConvertAll(table.Unlinked)).ConfigureAwait(false);
        }

        foreach ((TableCopy table, List<object?[]> rows) in Enumerable.Reverse(found))
        {
            await target.DeleteAsync(table.To, rows).ConfigureAwait(false);
            table.EarlierRows = 0;
        }
    }

    private async Task InsertAsync(TableCopy table)
    {
        long unseen = table.EarlierRows;
        await foreach (List<object?[]> rows in StepsAsync(table, LoomCopyStage.Copying).ConfigureAwait(false))
        {
            if (unseen > 0)
            {
                Dictionary<string, object?[]> stored = await StoredAsync(table, rows).ConfigureAwait(false);
                unseen -= rows.RemoveAll(row => stored.ContainsKey(table.KeyOf(row)));
            }

            if (rows.Count > 0)
            {
                hasWritten = true;
                await target.InsertAsync(table.To, rows.ConvertAll(table.Unlinked)).ConfigureAwait(false);
            }
        }
    }

    private async Task LinkAsync(TableCopy table)
    {
        await foreach (List<object?[]> rows in StepsAsync(table, LoomCopyStage.Linking).ConfigureAwait(false))
        {
            if (rows.FindAll(table.NeedsLink) is [_, ..] children)
            {
                hasWritten = true;
                await target.UpdateAsync(table.To, table.Linked, children).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Reads the table again on both ends, so that it also finds what the source has changed meanwhile.</summary>
    /// <returns>The number of rows.</returns>
    private async Task<long> CompareAsync(TableCopy table, UsedIds ids)
    {
        Checksum expected = new(table);
        Checksum actual = new(table);
        Array.ForEach(table.Columns, column => column.Losses = 0);
        await foreach (List<object?[]> rows in StepsAsync(table, LoomCopyStage.Comparing).ConfigureAwait(false))
        {
            rows.ForEach(expected.Add);
            rows.ForEach(ids.Add);
        }

        await foreach (object?[] row in target.ScanAsync(table.To).ConfigureAwait(false))
        {
            actual.Add(row);
        }

        string? difference =
            expected.Rows != actual.Rows
                ? $"{table} has {Number(expected.Rows)} rows in the source, and {Number(actual.Rows)} in the target"
            : expected.ColumnsThatDiffer(actual).ToArray() is [_, ..] columns
                ? $"the values of {string.Join<ColumnCopy>(", ", columns)} are not the same"
            : null;
        if (difference is not null)
        {
            throw new LoomCopyException(
                $"The copy differs from the source: {difference}. The target keeps its rows, but do not use it. Probably something has written to one of the databases during the copy. Stop all writers, {StartAgain}. If the difference stays, a trigger or a column type of the target changes the values."
            );
        }

        warnings.AddRange(
            from column in table.Columns
            where column.Losses > 0
            select $"The column {column} has lost digits or an offset in {Number(column.Losses)} of its rows, because the target stores it as {column.To.StoreType}."
        );
        return actual.Rows;
    }

    private async Task<Dictionary<string, object?[]>> StoredAsync(TableCopy table, List<object?[]> rows) =>
        (await target.FindAsync(table.To, rows).ConfigureAwait(false)).ToDictionary(table.KeyOf);

    /// <summary>Reads a table of the source in steps, as rows for the target. It reports each step when its reader has finished it.</summary>
    private async IAsyncEnumerable<List<object?[]>> StepsAsync(TableCopy table, LoomCopyStage stage)
    {
        work = $"{stage.ToString().ToLowerInvariant()} {table}";
        List<object?[]> rows = [];
        long bytes = 0;
        long count = 0;
        await foreach (object?[] row in source.ScanAsync(table.From).ConfigureAwait(false))
        {
            if (rows.Count == CopyEnd.StepRows || bytes >= CopyEnd.StepBytes)
            {
                yield return rows;
                progress?.Report(new(stage, table.ToString(), count, table.SourceRows));
                (rows, bytes) = ([], 0);
            }

            rows.Add(table.Convert(row));
            bytes += row.Sum(Weigh);
            count++;
        }

        yield return rows;
        progress?.Report(new(stage, table.ToString(), count, table.SourceRows));
    }

    private LoomCopyException Stopped(Exception cause)
    {
        string state = hasWritten ? "The rows that were copied stay in the target" : "Nothing was copied";
        string advice = (cause as DbException)?.SqlState switch
        {
            LoomSqlStates.ForeignKeyViolation =>
                "The source has a row without a parent, or has changed during the copy. Correct that row, stop all writers, and call CopyToAsync again",
            LoomSqlStates.ProgramLimitExceeded when target is LoomEnd =>
                "A single row is too large. Shorten it or raise LoomOptions.MaxRequestBytes, and call CopyToAsync again",
            _ => "Remove the cause, and call CopyToAsync again to continue",
        };
        return new(
            $"The copy has stopped while {work}. {state}. {advice}. The failed step says: {cause.Message}",
            cause
        );
    }
}
