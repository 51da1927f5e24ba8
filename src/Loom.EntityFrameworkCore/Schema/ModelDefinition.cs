using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Transactions;
using Loom.EntityFrameworkCore.Writes;
using Microsoft.EntityFrameworkCore;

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

    /// <summary>Returns whether <see cref="ApplyAsync"/> would have nothing to do.</summary>
    public async Task<bool> IsCurrentAsync()
    {
        await ReadAsync().ConfigureAwait(false);
        if (!Array.TrueForAll(tables, one => one is { Exists: true, IsDefined: true }))
        {
            return false;
        }

        _ = await TrySeedsAsync().ConfigureAwait(false);
        return seeding.Marks.Success.Count == 0;
    }

    /// <returns>Whether this call has created a table.</returns>
    public async Task<bool> ApplyAsync()
    {
        await ReadAsync().ConfigureAwait(false);

        // A renamed table also breaks the foreign keys to it, and the advice for those would delete good rows.
        Table[] grown = [.. tables.Where(one => !one.Exists || one.GainsColumns).Select(one => one.Table)];
        Table[] newTables = [.. tables.Where(one => !one.Exists).Select(one => one.Table)];
        Require(grown.Length == 0 ? [] : LostTables.Refusals(database, context, [.. newTables.Union(grown)]));
        Require(tables.SelectMany(one => one.Refusals(newTables, grown)));

        // A new foreign key may refer to a row that the same model brings.
        RowView seeded = await TrySeedsAsync().ConfigureAwait(false);
        List<string> broken = [];
        foreach (TableDefinition table in tables)
        {
            broken.AddRange(await table.FindBrokenRulesAsync(seeded).ConfigureAwait(false));
        }

        Require(broken);
        await DefineAsync(Array.FindAll(tables, one => !one.IsDefined)).ConfigureAwait(false);
        return seeding.Marks.Success.Count > 0
            && await new Committer(database, seeding, limits) { Creates = () => seeding.Marks }
                .CommitAsync()
                .ConfigureAwait(false) > 0;
    }

    private static void Require(IEnumerable<string> misfits)
    {
        if (misfits.ToArray() is [_, ..] reasons)
        {
            throw TableDefinition.Mismatch(reasons);
        }
    }

    /// <summary>No shape changes until the rows of all tables fit their new unique indexes.</summary>
    private static async Task DefineAsync(TableDefinition[] changed)
    {
        string[][] duplicates = await Task.WhenAll(changed.Select(one => one.BuildIndexesAsync()))
            .ConfigureAwait(false);
        if (Array.Exists(duplicates, reasons => reasons.Length > 0))
        {
            await Task.WhenAll(changed.Select(one => one.WithdrawAsync())).ConfigureAwait(false);
            Require(duplicates.SelectMany(reasons => reasons));
        }

        await Task.WhenAll(changed.Select(one => one.MergeShapeAsync())).ConfigureAwait(false);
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
