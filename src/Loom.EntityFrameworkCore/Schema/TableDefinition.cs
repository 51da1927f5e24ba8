using System.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Brings the shape and the indexes of one map in line with a table of the model. Any number of servers may do so at once.</summary>
internal sealed class TableDefinition(LoomDatabase database, Table table, string context, CommandLimits limits)
{
    private const int MaxRaces = 32;

    private readonly MapKeys map = database.MapOf(table);
    private readonly MapShape own = TableShapes.Describe(table, context);
    private readonly HashSet<string> added = [];
    private ReadOnlyMemory<byte> storedBytes;
    private MapShape? stored;
    private StoredIndex[] indexes = [];
    private bool hasRows;

    public Table Table => table;

    /// <summary>Whether the table has been created, with the rows of <c>HasData</c>.</summary>
    public bool Exists { get; private set; }

    /// <summary>Whether the map has the shape and all indexes that the model needs.</summary>
    public bool IsDefined =>
        TableShapes.Merge(own, stored) is null
        && !Missing.Any()
        && Unique.All(one => one is { IsBuilt: true, Duplicates: 0 });

    public bool GainsColumns => stored?.Table is not null && Change!.Added is not null;

    private TableChange? Change => stored is null ? null : new(table, own, stored);

    private IEnumerable<TableIndex> Missing =>
        table.Indexes.Where(index => !index.IsKey && !indexes.Any(one => one.Id == index.Id));

    private IEnumerable<StoredIndex> Unique =>
        indexes.Where(one => one.Definition.IsUnique && table.Indexes.Any(index => index.Id == one.Id));

    public static LoomDbException Mismatch(IEnumerable<string> reasons) =>
        new(
            LoomSqlStates.InvalidTableDefinition,
            $"The model does not fit the stored tables. No row was changed.\n{string.Join('\n', reasons.Take(20))}"
        );

    /// <summary>Reads what the local replica has of the map.</summary>
    public async Task ReadAsync()
    {
        RangeQuery[] queries =
        [
            StoredShape.Query(map.Records),
            StoredIndex.Query(map.Records),
            new(map.Records)
            {
                Limit = 1,
                KeysOnly = true,
                SkipsCount = true,
            },
            new(KeyRange.Single(map.Table)),
        ];
        RangeResult[] read = await RangeBatch
            .ReadAsync(database.Store, queries, ReadConsistency.Local, limits.Token)
            .ConfigureAwait(false);
        storedBytes = read[0].KeyValues is [var only] ? only.Value : default;
        stored = storedBytes.IsEmpty
            ? null
            : MapShape.Read(storedBytes.Span) ?? throw ShapeErrors.Unreadable($"{database.Name}/{table.Name}");
        indexes = StoredIndex.ReadAll(read[1]);
        hasRows = read[2].KeyValues.Count > 0;
        Exists = read[3].KeyValues.Count > 0;
    }

    /// <summary>Returns the reasons why the model must not use the map, as far as its shape tells.</summary>
    /// <param name="newTables">The tables of the model that are not stored yet.</param>
    /// <param name="grown">Those, and the tables that gain a column.</param>
    public IEnumerable<string> Refusals(Table[] newTables, Table[] grown) =>
        stored is { Table: null } || (stored is null && hasRows && !Exists)
            ?
            [
                $"The map {database.Name}/{table.Name} belongs to a LoomMap, and is no table. Give the database another name in UseLoom, or the table another with ToTable.",
            ]
            : Change?.Refusals(newTables, grown, hasRows) ?? [];

    /// <summary>Reads all rows if the model has a new rule, and returns a reason for each rule that some of them break.</summary>
    /// <param name="rows">The revision to read, and the rows that the model will add.</param>
    public async Task<List<string>> FindBrokenRulesAsync(RowView rows)
    {
        RowRule[] rules =
        [
            .. RowRule.AllOf(table).ExceptBy(stored?.Table!.Checked ?? [], rule => rule.Name),
            .. Change?.ChangedDefaults.Select(RowRule.IsStored) ?? [],
        ];
        if (rules.Length == 0 || !hasRows)
        {
            return [];
        }

        // The time of this scan is bounded by the table, and a server cannot start without it.
        using QueryMeter meter = new(limits with { Timeout = CommandLimits.TimeoutOf(0) });
        return await MeteredWork
            .RunAsync(meter, () => FindBroken(rules, rows with { Stored = new(database, rows.Stored.Revision, meter) }))
            .ConfigureAwait(false);
    }

    /// <summary>Defines the missing indexes, and waits for the unique ones. It returns why the rows do not fit those.</summary>
    public async Task<string[]> BuildIndexesAsync()
    {
        // Another server drops an index again if it is the first to find duplicates.
        for (int races = 0; races == 0 || Missing.Any(); races++)
        {
            IndexOperation[] missing = [.. Missing.Select(index => IndexOperation.Define(map, index.Definition!))];
            added.UnionWith(Missing.Select(index => index.Id));
            if (missing.Length > 0)
            {
                await ChangeAsync(races < MaxRaces ? new([], missing, []) : throw DbErrors.Changed())
                    .ConfigureAwait(false);
            }

            await AwaitUniqueIndexesAsync().ConfigureAwait(false);
        }

        return
        [
            .. from broken in Unique
            where broken.Duplicates > 0
            select $"{broken.Duplicates} rows of {table} repeat the value of another in the new unique index {broken.Name}. Change or delete them with the present release, and then deploy this one.",
        ];
    }

    /// <summary>Drops the new unique indexes of a rejected model, which would reject writes of the present release.</summary>
    public async Task WithdrawAsync()
    {
        IndexOperation[] drops =
        [
            .. from index in Unique
            where index.Duplicates > 0 || added.Contains(index.Id)
            select IndexOperation.Of(IndexAction.Drop, map, index.Id),
        ];
        if (drops.Length > 0)
        {
            await ChangeAsync(new([], drops, [])).ConfigureAwait(false);
        }
    }

    /// <summary>Adds the model to the stored shape.</summary>
    public async Task MergeShapeAsync()
    {
        for (int races = 0; TableShapes.Merge(own, stored) is { } next; races++)
        {
            // The change does nothing if another model came first, and then this one is compared with that.
            if (races > 0 && Refusals([], []).ToArray() is [_, ..] reasons)
            {
                throw Mismatch(reasons);
            }

            await ChangeAsync(
                    races < MaxRaces ? StoredShape.Replace(map, storedBytes, next.Write()) : throw DbErrors.Changed()
                )
                .ConfigureAwait(false);
        }
    }

    private List<string> FindBroken(RowRule[] rules, RowView view)
    {
        long[] counts = new long[rules.Length];
        foreach (TableRow row in view.Scan(table.Key, PositionRange.All))
        {
            for (int i = 0; i < rules.Length; i++)
            {
                counts[i] += rules[i].Holds(row, view) ? 0 : 1;
            }
        }

        return
        [
            .. rules
                .Index()
                .Where(one => counts[one.Index] > 0)
                .Select(one =>
                    $"{counts[one.Index]} rows of {table} break the new rule that {one.Item.Name}. {one.Item.Advice}, and then deploy this one."
                ),
        ];
    }

    /// <summary>Each change may be repeated, so an unknown outcome is only a reason to try again.</summary>
    private async Task ChangeAsync(Transaction change)
    {
        try
        {
            await database.Store.TransactAsync(change, null, limits.Token).ConfigureAwait(false);
        }
        catch (LoomException unknown) when (unknown.Outcome == WriteOutcome.Unknown)
        {
            throw new LoomDbException(
                LoomSqlStates.CannotConnectNow,
                $"The cluster has not defined the table {table} in time. No row was changed. Try again.",
                unknown
            );
        }

        await ReadAsync().ConfigureAwait(false);
    }

    /// <summary>No write can take a value in a unique index until that is built. Queries do not wait for an index, but scan.</summary>
    private async Task AwaitUniqueIndexesAsync()
    {
        long startedAt = Stopwatch.GetTimestamp();
        while (Unique.FirstOrDefault(one => !one.IsBuilt) is { } unbuilt)
        {
            if (unbuilt.Problem is not null || Stopwatch.GetElapsedTime(startedAt) > limits.Timeout)
            {
                throw new LoomDbException(
                    LoomSqlStates.LockNotAvailable,
                    $"The unique index {unbuilt.Name} is not built yet. No row was changed. Try again; `loom map indexes {database.Name}/{table.Name}` shows its state. {unbuilt.Problem}".TrimEnd()
                );
            }

            await Task.Delay(TimeSpan.FromMilliseconds(20), limits.Token).ConfigureAwait(false);
            await ReadAsync().ConfigureAwait(false);
        }
    }
}
