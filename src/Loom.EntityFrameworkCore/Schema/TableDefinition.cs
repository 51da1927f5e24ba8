using System.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Writes;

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
        Merged([]) is null
        && Unverified.Length == 0
        && !Missing.Any()
        && Awaited.All(one => one is { IsBuilt: true, Duplicates: 0 });

    /// <summary>The rules that this process must claim for as long as it uses the model.</summary>
    public IEnumerable<(string Table, string Rule)> Claims
    {
        get
        {
            IEnumerable<string> uniques =
                from index in table.Indexes
                let rule = RowRule.NameOfUnique(index.Id)
                where index is { IsUnique: true, IsKey: false }
                where stored?.Table!.Added?.Contains(rule) == true || (Exists && Missing.Contains(index))
                select rule;
            return (Merge?.AddedRules ?? []).Concat(uniques).Select(rule => (table.Name, rule));
        }
    }

    /// <summary>This table, and those whose deletes its stored foreign keys concern.</summary>
    public IEnumerable<string> WithParents =>
        [
            table.Name,
            .. table.Parents.Select(one => one.Parent.Name),
            .. stored?.Table?.References?.Select(one => one.Parent) ?? [],
        ];

    /// <summary>The stored indexes that the model has given up, and that would reject its writes or have a successor.</summary>
    /// <remarks>Another context class that uses the table may need any of them.</remarks>
    public IEnumerable<(Table Table, string Id)> Retired =>
        from index in indexes
        where stored?.Table?.Contexts is [_] && !table.Indexes.Any(one => one.Id == index.Id)
        where
            index.Definition.IsUnique
            || table.Indexes.Any(one => one.Definition?.Name == index.Name)
            || (
                index.Name.EndsWith(Table.Unfilled, StringComparison.Ordinal)
                && stored!.Table!.Backfills?.Any(one => one.Column + Table.Unfilled == index.Name) != true
            )
        select (table, index.Id);

    /// <summary>Why the map cannot be a table, or null.</summary>
    public string? Refusal =>
        stored is { Table: null } || (stored is null && hasRows && !Exists)
            ? NoTable($"{database.Name}/{table.Name}")
            : null;

    private TableChange? Change => stored?.Table is null ? null : new(table, context, stored);

    private ShapeMerge? Merge => stored?.Table is null ? null : new(table, own, context, stored);

    /// <summary>The added rules of the model that rows from before all writers knew them may break.</summary>
    private string[] Unverified => [.. Merge?.AddedRules.Except(stored!.Table!.Checked ?? []) ?? []];

    private IEnumerable<TableIndex> Missing =>
        table.Indexes.Where(index => !index.IsKey && !indexes.Any(one => one.Id == index.Id));

    /// <summary>The stored indexes without which the model cannot write or fill its rows. Queries scan instead of waiting.</summary>
    private IEnumerable<StoredIndex> Awaited =>
        indexes.Where(one =>
            table.Indexes.Any(index =>
                index.Id == one.Id && (index.IsUnique || table.UnfilledRows.ContainsValue(index))
            )
        );

    public static string NoTable(string map) =>
        $"The map {map} belongs to a LoomMap, and is no table. Give the database another name in UseLoom, or the table another with ToTable.";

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

    /// <summary>Reads all rows if the model has a new rule, and returns a reason for each rule that some of them break.</summary>
    /// <param name="rows">The revision to read, and the rows that the model will add.</param>
    public Task<string[]> FindBrokenRulesAsync(RowView rows) =>
        hasRows
            ? new RowCheck(
                table,
                [.. Change?.NewRules ?? RowRule.AllOf(table)],
                [.. Missing.Where(one => one.IsUnique)]
            ).RunAsync(rows, limits)
            : Task.FromResult<string[]>([]);

    /// <summary>Checks the added rules again once all writers know them, because one may have broken them until then.</summary>
    public async Task<string[]> VerifyAsync(RowView rows)
    {
        string[] names = Unverified;
        string[] broken = await new RowCheck(table, [.. RowRule.AllOf(table).IntersectBy(names, rule => rule.Name)], [])
            .RunAsync(rows, limits)
            .ConfigureAwait(false);
        await (broken.Length == 0 ? MergeShapeAsync(names) : Task.CompletedTask).ConfigureAwait(false);
        return broken;
    }

    /// <summary>Keeps the values of the rows that lack a column whose default the model changes.</summary>
    public Task StoreFormerDefaultsAsync() =>
        hasRows && Exists && Change?.FormerDefaults.Select(one => one.Name).ToArray() is [_, ..] columns
            ? FormerDefaults.StoreAsync(database, table.Name, stored!, columns, limits)
            : Task.CompletedTask;

    /// <summary>Defines the missing indexes, and waits for the unique ones. It returns why the rows do not fit those.</summary>
    public async Task<string[]> BuildIndexesAsync()
    {
        await NoteNewUniquesAsync().ConfigureAwait(false);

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

            await AwaitIndexesAsync().ConfigureAwait(false);
        }

        return
        [
            .. from broken in Awaited
            where broken.Duplicates > 0
            select RowCheck.Duplicates(broken.Duplicates, table, table.Indexes.First(one => one.Id == broken.Id)),
        ];
    }

    /// <summary>Drops the new indexes of a rejected model. The unique ones would reject writes of the present release.</summary>
    public async Task WithdrawAsync()
    {
        IndexOperation[] drops =
        [
            .. from id in added.Union(Awaited.Where(one => one.Duplicates > 0).Select(one => one.Id))
            select IndexOperation.Of(IndexAction.Drop, map, id),
        ];
        if (drops.Length > 0)
        {
            await ChangeAsync(new([], drops, [])).ConfigureAwait(false);
        }
    }

    /// <summary>Adds the model to the stored shape.</summary>
    /// <param name="verified">The added rules that all rows have been found to keep.</param>
    public async Task MergeShapeAsync(string[] verified)
    {
        for (int races = 0; Merged(verified) is { } next; races++)
        {
            // Another model may have come first since the checks, and then this one is compared with that.
            if ((Refusal is { } refusal ? [refusal] : Change?.Refusals([], [], hasRows).ToArray()) is [_, ..] reasons)
            {
                throw Mismatch(reasons);
            }

            await ChangeAsync(
                    races < MaxRaces ? StoredShape.Replace(map, storedBytes, next.Write()) : throw DbErrors.Changed()
                )
                .ConfigureAwait(false);
        }
    }

    /// <summary>If this start ends during the build, the next finds the index, and must still know that it needs a claim.</summary>
    private async Task NoteNewUniquesAsync()
    {
        for (int races = 0; races < MaxRaces && Exists && stored?.Table is { } shape; races++)
        {
            string[] known = shape.Added ?? [];
            string[] all =
            [
                .. known.Union(Missing.Where(one => one.IsUnique).Select(one => RowRule.NameOfUnique(one.Id))),
            ];
            if (all.Length == known.Length)
            {
                return;
            }

            await ChangeAsync(
                    StoredShape.Replace(map, storedBytes, (stored with { Table = shape with { Added = all } }).Write())
                )
                .ConfigureAwait(false);
        }
    }

    private MapShape? Merged(string[] verified) =>
        Merge is { } merge
            ? merge.Result(
                table.Indexes.Where(one => Exists && one.IsUnique && added.Contains(one.Id)).Select(one => one.Id),
                verified
            )
            : own.MergeInto(null);

    private async Task ChangeAsync(Transaction change)
    {
        await database.Store.TransactAsync(change, null, limits.Token).ConfigureAwait(false);
        await ReadAsync().ConfigureAwait(false);
    }

    private async Task AwaitIndexesAsync()
    {
        long startedAt = Stopwatch.GetTimestamp();
        while (Awaited.FirstOrDefault(one => !one.IsBuilt) is { } unbuilt)
        {
            if (unbuilt.Problem is not null || Stopwatch.GetElapsedTime(startedAt) > limits.Timeout)
            {
                throw new LoomDbException(
                    LoomSqlStates.LockNotAvailable,
                    $"The index {unbuilt.Name} is not built yet. No row was changed. Try again; `loom map indexes {database.Name}/{table.Name}` shows its state. {unbuilt.Problem}".TrimEnd()
                );
            }

            await Task.Delay(TimeSpan.FromMilliseconds(20), limits.Token).ConfigureAwait(false);
            await ReadAsync().ConfigureAwait(false);
        }
    }
}
