using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Transactions;
using Loom.EntityFrameworkCore.Writes;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.Extensions.Logging;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Brings all tables of one model in line with it. It changes nothing until the checks of all tables have passed.</summary>
internal sealed class ModelDefinition
{
    private readonly LoomDatabase database;
    private readonly DbContext context;
    private readonly CommandLimits limits;
    private readonly TableDefinition[] tables;
    private readonly Seeding seeding;

    public ModelDefinition(LoomDatabase database, DbContext context, CommandLimits limits)
    {
        this.database = database;
        this.context = context;
        this.limits = limits;
        Table[] all = Table.AllOf(context.Model);
        tables = Array.ConvertAll(all, table => new TableDefinition(database, table, context.GetType().Name, limits));
        seeding = new(all, SeedRow.AllOf(context));
    }

    private ILogger Log => context.GetService<IDiagnosticsLogger<DbLoggerCategory.Migrations>>().Logger;

    /// <summary>Returns whether <see cref="ApplyAsync"/> would have nothing to do.</summary>
    public async Task<bool> IsCurrentAsync()
    {
        await ReadAsync().ConfigureAwait(false);
        if (!Array.TrueForAll(tables, one => one is { Exists: true, IsDefined: true }))
        {
            return false;
        }

        _ = await TrySeedsAsync().ConfigureAwait(false);
        Backfill[] backfills = await Backfill.AllOfAsync(context, limits.Token).ConfigureAwait(false);
        return seeding.Marks.Success.Count == 0 && !Array.Exists(backfills, one => one.HasRows(database));
    }

    /// <param name="claims">Takes the added rules on which the model relies.</param>
    /// <param name="fills">Whether to run the backfills. The context's own transaction might have locked their rows.</param>
    /// <returns>Whether this call has created a table, and the work that remains while the model is used.</returns>
    public async Task<(bool HasCreated, ModelUpkeep Upkeep)> ApplyAsync(HeldRules claims, bool fills)
    {
        Backfill[] backfills = await Backfill.AllOfAsync(context, limits.Token).ConfigureAwait(false);
        await ReadAsync().ConfigureAwait(false);
        await CheckAsync().ConfigureAwait(false);
        List<(string, string)> taken = [];
        try
        {
            // A rule may be removed until it is claimed, so the shapes count only as they are afterwards.
            while (
                await claims.TakeAsync(tables.SelectMany(one => one.Claims), limits.Token).ConfigureAwait(false)
                    is [_, ..] more
            )
            {
                taken.AddRange(more);
                await ReadAsync().ConfigureAwait(false);
            }

            await DefineAsync(Array.FindAll(tables, one => !one.IsDefined || !one.Exists)).ConfigureAwait(false);

            // Another server may have added a unique index of this model meanwhile.
            taken.AddRange(
                await claims.TakeAsync(tables.SelectMany(one => one.Claims), limits.Token).ConfigureAwait(false)
            );
            bool hasCreated =
                seeding.Marks.Success.Count > 0
                && await new Committer(database, seeding, limits) { Creates = () => seeding.Marks }
                    .CommitAsync()
                    .ConfigureAwait(false) > 0;
            await FillAsync(fills ? Array.FindAll(backfills, one => one.HasRows(database)) : []).ConfigureAwait(false);
            return (hasCreated, new(database, backfills, [.. tables.SelectMany(one => one.Retired)], Log));
        }
        catch when (taken.Count > 0)
        {
            await claims.ReleaseAsync([.. taken]).ConfigureAwait(false);
            throw;
        }
    }

    private static void Require(IEnumerable<string> misfits)
    {
        if (misfits.ToArray() is [_, ..] reasons)
        {
            throw TableDefinition.Mismatch(reasons);
        }
    }

    /// <summary>Throws unless the shapes and the rows fit the model. It writes nothing.</summary>
    private async Task CheckAsync()
    {
        Require(tables.Select(one => one.Refusal).OfType<string>());
        ModelChange change = new(context.Model, context.GetType().Name, StoredTables.ReadShapes(database), HasRows);
        Require(change.Refusals([.. tables.Where(one => !one.Exists).Select(one => one.Table)]));

        // A new foreign key may refer to a row that the same model brings.
        await RequireOfEachAsync(tables, (table, rows) => table.FindBrokenRulesAsync(rows)).ConfigureAwait(false);

        bool HasRows(string table)
        {
            RangeQuery first = new(new MapKeys($"{database.Name}/{table}").Records)
            {
                Limit = 1,
                KeysOnly = true,
                SkipsCount = true,
            };
            return database.Store.Range(first).KeyValues.Count > 0;
        }
    }

    private async Task RequireOfEachAsync(TableDefinition[] some, Func<TableDefinition, RowView, Task<string[]>> check)
    {
        RowView seeded = await TrySeedsAsync().ConfigureAwait(false);
        List<string> broken = [];
        foreach (TableDefinition table in some)
        {
            broken.AddRange(await check(table, seeded).ConfigureAwait(false));
        }

        Require(broken);
    }

    /// <summary>No shape changes until the rows of all tables fit their new unique indexes.</summary>
    private async Task DefineAsync(TableDefinition[] changed)
    {
        HashSet<string> concerned = [.. changed.SelectMany(one => one.WithParents)];
        foreach (TableDefinition table in changed)
        {
            await table.StoreFormerDefaultsAsync().ConfigureAwait(false);
        }

        string[][] duplicates = await Task.WhenAll(changed.Select(one => one.BuildIndexesAsync()))
            .ConfigureAwait(false);
        if (Array.Exists(duplicates, reasons => reasons.Length > 0))
        {
            await Task.WhenAll(changed.Select(one => one.WithdrawAsync())).ConfigureAwait(false);
            Require(duplicates.SelectMany(reasons => reasons));
        }

        await Task.WhenAll(changed.Select(one => one.MergeShapeAsync([]))).ConfigureAwait(false);
        foreach (string removed in LostTables.RemovedFrom(context.Model))
        {
            concerned.UnionWith(await EndForeignKeysAsync(removed).ConfigureAwait(false));
        }

        // No other writer knows a table that this model is the first to have.
        concerned.ExceptWith(tables.Where(one => !one.Exists).Select(one => one.Table.Name));
        await StoredTables.AnnounceAsync(database, concerned, limits.Token).ConfigureAwait(false);
        if (Array.FindAll(changed, one => !one.IsDefined) is [_, ..] unverified)
        {
            await RequireOfEachAsync(unverified, (table, rows) => table.VerifyAsync(rows)).ConfigureAwait(false);
        }
    }

    /// <summary>Ends the foreign keys of a removed table, and returns their parents. After a race, the next start does that.</summary>
    private async Task<string[]> EndForeignKeysAsync(string removed)
    {
        MapKeys map = new($"{database.Name}/{removed}");
        if (
            database.Store.Range(StoredShape.Query(map.Records)).KeyValues is not [var only]
            || MapShape.Read(only.Value.Span) is not { Table: { References: [_, ..] keys } rules } shape
        )
        {
            return [];
        }

        string[] ended = Array.ConvertAll(keys, one => Reference.RuleOf(one.Columns, one.Parent));
        TableShape rest = rules with { References = [], Checked = rules.Checked?.Except(ended).ToArray() };
        await database
            .Store.TransactAsync(
                StoredShape.Replace(map, only.Value, (shape with { Table = rest }).Write()),
                null,
                limits.Token
            )
            .ConfigureAwait(false);
        return Array.ConvertAll(keys, one => one.Parent);
    }

    /// <summary>Runs the backfills that have rows to fill. The lock only saves the work of servers that start together.</summary>
    private async Task FillAsync(Backfill[] due)
    {
        if (due.Length == 0)
        {
            return;
        }

        // The server that has stored a backfill in the shape may have died before it told the others.
        await StoredTables
            .AnnounceAsync(database, due.Select(one => one.Table.Name), limits.Token)
            .ConfigureAwait(false);
        LoomLock turn = new(database.Store, $"{Backlog.Prefix}backfill/{database.Name}", new() { IsLoomsOwn = true });
        await using LockHandle? held = await turn.TryAcquireAsync(limits.Timeout, limits.Token).ConfigureAwait(false);
        foreach (Backfill backfill in due)
        {
            if (await backfill.RunAsync(database, limits).ConfigureAwait(false) is > 0 and long rows)
            {
                Log.LogInformation(
                    SchemaEvents.BackfillDone,
                    "The backfill of {Column} has filled {Rows} rows.",
                    backfill.Column,
                    rows
                );
            }
        }
    }

    private async Task ReadAsync()
    {
        foreach (TableDefinition table in tables)
        {
            await table.ReadAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Returns the tables as they will be with the rows of <c>HasData</c>, and commits nothing.</summary>
    private async Task<RowView> TrySeedsAsync()
    {
        using QueryMeter meter = new(limits);
        Revision revision = database.LocalRevision;
        return await MeteredWork.RunAsync(meter, Run).ConfigureAwait(false);

        RowView Run()
        {
            Workspace workspace = new(new(database, revision, meter), Changes.None);
            _ = seeding.Run(workspace);
            return new(workspace.Stored, workspace.Changes);
        }
    }
}
