using System.Runtime.CompilerServices;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Transactions;
using Loom.EntityFrameworkCore.Writes;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Gives one column a value in the rows that have none.</summary>
/// <remarks>
/// It needs no stored position. The store keeps an index of those rows, and a row leaves it by the commit that fills it. So any
/// number of servers can run it, stop, and go on, and the index also finds the rows that an older release writes later.
/// </remarks>
internal sealed class Backfill(BulkWrite write)
{
    private static readonly ConditionalWeakTable<IModel, Backfill[]> Translated = [];

    public TableColumn Column => write.Setters[0];

    public Table Table => write.Target;

    private TableIndex Unfilled => Table.UnfilledRows[Column];

    /// <summary>Translates the backfills of a context's model. It uses no store.</summary>
    public static async Task<Backfill[]> AllOfAsync(DbContext context, CancellationToken ct)
    {
        if (Translated.TryGetValue(context.Model, out Backfill[]? known))
        {
            return known;
        }

        List<Backfill> all = [];
        foreach (DeclaredBackfill declared in DeclaredBackfill.AllOf(context.GetService<IDesignTimeModel>().Model))
        {
            BulkWrite? write = await TranslateAsync(declared, context, ct).ConfigureAwait(false);
            all.Add(
                write is { Setters: [{ Backfill: not null }] }
                    ? new(write)
                    : throw new NotSupportedException(
                        "HasBackfill needs a property that has a column of its own, and an interceptor must not suppress its command. Nothing was applied. For a property inside JSON, call ExecuteUpdateInStepsAsync with a name."
                    )
            );
        }

        return Translated.GetValue(context.Model, _ => [.. all]);
    }

    /// <summary>Returns whether a row has no value for a column with a backfill.</summary>
    public static bool IsDue(TableRow row, TableColumn column) =>
        column.Backfill is not null && (!row.Has(column) || (!column.IsNullable && row[column] is null));

    /// <summary>Returns whether the local replica has a row to fill. It reads only memory.</summary>
    /// <param name="database">The database.</param>
    /// <param name="revision">The revision to look at, by default the newest.</param>
    /// <exception cref="LoomException">IndexNotBuilt: the index of those rows has been dropped.</exception>
    public bool HasRows(LoomDatabase database, Revision revision = default) =>
        database.Store.Range(First(database, PositionRange.All, 1) with { Revision = revision }).KeyValues.Count > 0;

    /// <summary>Fills rows until a step has found all that were left.</summary>
    /// <param name="database">The database.</param>
    /// <param name="limits">The limits of each step.</param>
    /// <param name="maxBadRows">How many rows whose value breaks a rule it passes over. It throws for those at its end.</param>
    /// <returns>The number of rows that this call has filled.</returns>
    public async Task<long> RunAsync(LoomDatabase database, CommandLimits limits, int maxBadRows = 0)
    {
        // The caller may be defining the model, so a table that is gone must not start that again.
        WriteSteps steps = new(new(database) { Redefine = _ => throw DbErrors.Changed() }, limits);
        PositionRange rest = PositionRange.All;
        LoomDbException? badRow = null;
        long filled = 0;
        for (bool hasMore = true; hasMore; )
        {
            RangeResult page = await database
                .Store.RangeAsync(First(database, rest, steps.MaxRows), ReadConsistency.Local, limits.Token)
                .ConfigureAwait(false);
            ReadOnlyMemory<byte>[] ids = [.. page.KeyValues.Select(pair => Unfilled.Definition!.Split(pair.Key).Id)];
            try
            {
                int? count =
                    ids.Length == 0
                        ? 0
                        : await steps.TryCommitAsync(ids.Length, new Step(write, ids)).ConfigureAwait(false);
                filled += count ?? 0;
                hasMore = page.HasMore || count is null;
            }
            catch (Exception error) when ((error as LoomDbException ?? DbErrors.Translate(error)) is { } cause)
            {
                if (cause.SqlState is not ['2', ..] || maxBadRows == 0)
                {
                    throw Stopped(cause);
                }

                steps.Shrink(ids.Length);
                if (page.KeyValues is [var only])
                {
                    badRow = cause;
                    maxBadRows--;
                    rest = rest with { Start = [.. database.PositionOf(Unfilled, only.Key).Span, 0] };
                }
            }
        }

        return badRow is null ? filled : throw Stopped(badRow);
    }

    private static async Task<BulkWrite?> TranslateAsync(
        DeclaredBackfill declared,
        DbContext context,
        CancellationToken ct
    )
    {
        if (declared.FindFiltered(context.Model) is { } filtered)
        {
            throw new NotSupportedException(
                $"The backfill {declared.Value} reads {filtered.DisplayName()}, which has a query filter, and a backfill applies no filters. Nothing was applied. Call IgnoreQueryFilters() in it, and write the condition that you need, as in e.Orders.AsQueryable().IgnoreQueryFilters().Count(o => !o.IsDeleted), or Set<Tool>().IgnoreQueryFilters().Where(...) for a parent."
            );
        }

        try
        {
            return await BulkWrite.CatchAsync(() => declared.Update(context, ct)).ConfigureAwait(false);
        }
        catch (InvalidOperationException untranslated)
        {
            throw new NotSupportedException(
                $"EF Core cannot translate the backfill {declared.Value}. Nothing was applied. Use only what ExecuteUpdate accepts. To read a parent, write a subquery in OnModelCreating, as in Set<Tool>().Where(t => t.Id == e.ToolId).Select(t => t.Price).First().",
                untranslated
            );
        }
    }

    private RangeQuery First(LoomDatabase database, PositionRange range, int rows) =>
        database.QueryOf(Unfilled, range) with
        {
            Limit = rows,
            KeysOnly = true,
            SkipsCount = true,
        };

    /// <summary>A step may be repeated, so an unknown outcome is only a reason to try again.</summary>
    private LoomDbException Stopped(LoomDbException cause) =>
        new(
            cause.SqlState == LoomSqlStates.TransactionResolutionUnknown
                ? LoomSqlStates.CannotConnectNow
                : cause.SqlState,
            $"The backfill of {Column} has stopped. The rows that it has filled stay, and the next start goes on with the others. If a row is the cause, correct that or the expression of HasBackfill. Its last step has failed: {cause.Text}",
            cause
        )
        {
            TableName = cause.TableName,
            ColumnName = cause.ColumnName,
            ConstraintName = cause.ConstraintName,
        };

    private sealed class Step(BulkWrite write, ReadOnlyMemory<byte>[] ids) : Statement
    {
        public override bool Searches => true;

        public override int Run(Workspace workspace)
        {
            TableColumn column = write.Setters[0];
            ReadOnlyMemory<byte>[] due = [.. Due(ids).Select(row => row.Id)];
            _ = write.On(due).Run(workspace);

            // The rows of other classes in the table get the value that they read anyway, so that they leave the index.
            foreach (TableRow row in Due(due))
            {
                _ = workspace.Update(row, new Dictionary<TableColumn, object?> { [column] = column.Missing });
            }

            workspace.Settle();
            return due.Length;

            IEnumerable<TableRow> Due(ReadOnlyMemory<byte>[] some) =>
                some.Select(id => workspace.Get(write.Target, id)).OfType<TableRow>().Where(row => IsDue(row, column));
        }
    }
}
