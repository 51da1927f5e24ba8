using System.Text;
using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Ado;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Saving;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Writes;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Copying;

/// <summary>A database of Loom. Its writes pass the same rules as those of <c>SaveChanges</c>.</summary>
internal sealed class LoomEnd(DbContext context, LoomConnection connection, CancellationToken ct) : CopyEnd(context, ct)
{
    private readonly BulkPace pace = new(((ILoomStore)connection.Session.Database.Store).AskPaceAsync);

    private LoomDatabase Database => connection.Session.Database;

    private CommandLimits Limits => connection.LimitsOf(TimeoutSeconds, Token);

    public override async Task<IEnumerable<string>> UnmappedTablesAsync() =>
        (await ShapesAsync(Database.Keys).ConfigureAwait(false))
            .Where(shape => MapShape.Read(shape.Value.Span)?.Table is not null)
            .Select(shape => Encoding.UTF8.GetString(new MapKeys(shape.Key).Name.Span)[(Database.Name.Length + 1)..])
            .Except(Table.AllOf(Context.Model).Select(table => table.Name));

    public override async Task<IEnumerable<string>> StoredColumnsAsync(ITable table) =>
        from shape in await ShapesAsync(Database.MapOf(Table.Of(table)).Records).ConfigureAwait(false)
        from version in MapShape.Read(shape.Value.Span)?.Versions.Values.AsEnumerable() ?? []
        from member in version.Types[0].Members ?? []
        select member.Name;

    public override async Task<IEnumerable<string>> NamedUpdatesAsync(ITable table)
    {
        KeyRange keys = Database.MapOf(Table.Of(table)).Updates;
        RangeResult found = await Database
            .Store.RangeAsync(new(keys) { KeysOnly = true }, ReadConsistency.Linearizable, Token)
            .ConfigureAwait(false);
        return found.KeyValues.Select(pair => Encoding.UTF8.GetString(pair.Key.Span[keys.Start.Length..]));
    }

    public override Task<long> CountAsync(ITable table) =>
        ReadAsync(view => view.Stored.Count(Table.Of(table).Key, PositionRange.All));

    /// <summary>Each step reads the latest revision, because one revision could be compacted during a long copy.</summary>
    public override async IAsyncEnumerable<object?[]> ScanAsync(IColumn[] columns)
    {
        (Table table, TableColumn[] own) = Own(columns);
        for (PositionRange? rest = PositionRange.All; rest is { } range; )
        {
            (List<object?[]> rows, rest) = await ReadAsync(view => ReadStep(view, range)).ConfigureAwait(false);
            foreach (object?[] row in rows)
            {
                yield return row;
            }
        }

        (List<object?[]>, PositionRange?) ReadStep(RowView view, PositionRange range)
        {
            List<object?[]> rows = [];
            long bytes = 0;
            foreach (TableRow row in view.Scan(table.Key, range))
            {
                rows.Add(row.ValuesOf(own));
                bytes += row.Json.Length;
                if (rows.Count == StepRows || bytes >= StepBytes)
                {
                    return (rows, range with { Start = [.. row.Id.Span, 0] });
                }
            }

            return (rows, null);
        }
    }

    public override Task<List<object?[]>> FindAsync(IColumn[] columns, IReadOnlyList<object?[]> rows)
    {
        (Table table, TableColumn[] own) = Own(columns);
        return ReadAsync(view =>
            rows.Select(row => view.Get(table, IdOf(table, row))?.ValuesOf(own)).OfType<object?[]>().ToList()
        );
    }

    public override async Task InsertAsync(IColumn[] columns, IReadOnlyList<object?[]> rows)
    {
        (Table table, TableColumn[] own) = Own(columns);
        TableColumn[] filled = [.. table.Columns.Except(own).Where(column => column.Backfill is not null)];
        TableColumn[] others = [.. table.Columns.Except(own).Except(filled)];
        IdPool ids = new(Database, Limits);
        Dictionary<TableColumn, object?> values = [];
        List<TableRow> created = new(rows.Count);
        foreach (object?[] row in rows)
        {
            for (int i = 0; i < own.Length; i++)
            {
                values[own[i]] = row[i];
            }

            foreach (TableColumn column in others)
            {
                values[column] = column.Default.Kind switch
                {
                    DefaultKind.Constant => column.Missing,
                    DefaultKind.Counter => await ids.NextAsync(column).ConfigureAwait(false),
                    _ => column.Default.Next(column.Type),
                };
            }

            // As in the rows of an old server, a column with a backfill stays out until that fills it.
            created.Add(TableRow.Create(table, values, without: filled));
        }

        await WriteAsync(created, static (workspace, row) => workspace.Insert(row, hasNewId: true))
            .ConfigureAwait(false);
    }

    public override Task UpdateAsync(IColumn[] columns, int[] changed, IReadOnlyList<object?[]> rows)
    {
        (Table table, TableColumn[] own) = Own(columns);
        return WriteAsync(rows, (workspace, row) =>
        {
            // The comparison at the end reports a missing row.
            if (workspace.Get(table, IdOf(table, row)) is { } stored)
            {
                _ = workspace.Update(stored, changed.ToDictionary(i => own[i], i => row[i]));
            }
        });
    }

    public override Task DeleteAsync(IColumn[] columns, IReadOnlyList<object?[]> rows)
    {
        Table table = Own(columns).Table;
        return WriteAsync(rows, (workspace, row) =>
        {
            if (workspace.Get(table, IdOf(table, row)) is { } stored)
            {
                workspace.Delete(stored);
            }
        });
    }

    public override Task<long?> LastIdAsync(IColumn column) =>
        Own(column) is { Default.Kind: DefaultKind.Counter } own
            ? new IdPool(Database, Limits).LastAsync(own)
            : Task.FromResult<long?>(null);

    public override Task RaiseCounterAsync(IColumn column, long lowest, long highest) =>
        Own(column) is { Default.Kind: DefaultKind.Counter } own
            ? new IdPool(Database, Limits).SkipAsync(own, lowest, highest)
            : Task.CompletedTask;

    public override Func<object, object> FitOf(IColumn column)
    {
        ColumnLimits limits = Own(column).Limits;
        return value => limits.Fit(value)!;
    }

    private static TableColumn Own(IColumn column) => Table.Of(column.Table)[column.Name];

    private static (Table Table, TableColumn[] Columns) Own(IColumn[] columns) =>
        (Table.Of(columns[0].Table), Array.ConvertAll(columns, Own));

    private static byte[] IdOf(Table table, object?[] row) => table.Key.Encode(row.AsSpan(0, table.Key.Columns.Length));

    private async Task<IReadOnlyList<KeyValue>> ShapesAsync(KeyRange keys) =>
        (
            await Database
                .Store.RangeAsync(StoredShape.Query(keys), ReadConsistency.Linearizable, Token)
                .ConfigureAwait(false)
        ).KeyValues;

    /// <summary>The context may allow stale reads, and a copy must see every acknowledged write.</summary>
    private async Task<T> ReadAsync<T>(Func<RowView, T> read)
    {
        Revision revision = await Database.Store.ReadBarrierAsync(Token).ConfigureAwait(false);
        using QueryMeter meter = new(Limits);
        return await MeteredWork
            .RunLongAsync(meter, () => read(new(new(Database, revision, meter), Changes.None)))
            .ConfigureAwait(false);
    }

    /// <summary>Commits some rows together, or in halves if they are too large for one commit.</summary>
    private async Task WriteAsync<T>(IReadOnlyList<T> rows, Action<Workspace, T> write)
    {
        await pace.WaitAsync(Token).ConfigureAwait(false);
        try
        {
            await connection.Session.WriteAsync(new SimpleStatement(Run), added: null, Limits).ConfigureAwait(false);
        }
        catch (Exception error)
            when (rows.Count > 1
                && (error as LoomDbException ?? DbErrors.Translate(error))
                    is { SqlState: LoomSqlStates.ProgramLimitExceeded or LoomSqlStates.OutOfMemory }
            )
        {
            foreach (T[] half in rows.Chunk((rows.Count + 1) / 2))
            {
                await WriteAsync(half, write).ConfigureAwait(false);
            }
        }

        int Run(Workspace workspace)
        {
            foreach (T row in rows)
            {
                write(workspace, row);
            }

            workspace.Settle();
            return rows.Count;
        }
    }
}
