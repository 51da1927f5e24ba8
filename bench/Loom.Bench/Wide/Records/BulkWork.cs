using Microsoft.EntityFrameworkCore;
using static System.FormattableString;

namespace Loom.Bench.Wide.Records;

/// <summary>The cases that an operator or a migration runs. Those that change records get a new table in each round.</summary>
internal sealed class BulkWork<T>(Connections connections, Tables<T> tables, int records)
    where T : Item, new()
{
    private readonly Shell shell = new(connections.Addresses);
    private readonly int tenth = records / 10;
    private Tables<T>? scratch;

    public Case[] Cases =>
        [
            new("find", "prints the newest 20 records by an index: `loom map find`")
            {
                IsBasic = false,
                CommandLine = async _ =>
                {
                    await shell.LoomAsync("map", "find", tables.Name, "--order-by", "Created desc", "--limit", "20");
                    return shell.PrintedKeys;
                },
                Psql = async _ =>
                {
                    await shell.PsqlAsync($"SELECT * FROM {tables.Name} ORDER BY created DESC LIMIT 20");
                    return shell.PrintedKeys;
                },
            },
            new("export", "writes all records to a file: `loom map export`, against `\\copy`")
            {
                IsBasic = false,
                CommandLine = call => ExportAsync(call.Side, tables.Name),
                Psql = call => ExportAsync(call.Side, tables.Name),
                After = _ => Task.FromResult<object?>(shell.PrintedKeys),
            },
            new("index", "builds an index over all records")
            {
                Writes = true,
                IsBasic = false,
                Store = async _ =>
                {
                    await new LoomMap<Guid, T>(connections.Store, tables.Name)
                        .AddIndex("amount", x => x.Amount)
                        .RebuildAsync();
                    return null;
                },
                Npgsql = async _ =>
                {
                    await tables.Sql.ExecuteAsync($"CREATE INDEX by_amount ON {tables.Name} (amount)");
                    return null;
                },
                After = UseAndDropIndexAsync,
            },
            OnNewTable(
                "load",
                "loads a tenth as many records into a new map: `LoadAsync` against `COPY`, or `SaveChanges`",
                rows: 0
            ) with
            {
                IsBasic = true,
                Store = LoadAsync,
                EfCore = LoadAsync,
                Npgsql = LoadAsync,
            },
            OnNewTable(
                "import",
                "reads a file with a tenth as many records: `loom map import`, against `\\copy`",
                rows: 0
            ) with
            {
                Before = PrepareImportAsync,
                CommandLine = _ => shell.LoomAsync("map", "import", Scratch.Name, ImportFile),
                Psql = _ => shell.PsqlAsync($"\\copy {Scratch.Name} FROM '{ImportFile}' CSV"),
            },
            OnNewTable(
                "update-all",
                "changes each record of a map of a tenth the size: `UpdateInStepsAsync`, against `UPDATE`",
                tenth
            ) with
            {
                Store = async _ =>
                    await Scratch.Map.UpdateInStepsAsync(
                        x =>
                        {
                            x.Amount++;
                        },
                        name: "raise"
                    ),
                EfCore = async call =>
                    await Scratch.Ef.UseAsync(db =>
                        call.Side.IsLoom
                            ? db.Items.ExecuteUpdateInStepsAsync("raise", set =>
                                set.SetProperty(x => x.Amount, x => x.Amount + 1)
                            )
                            : db.Items.ExecuteUpdateAsync(set => set.SetProperty(x => x.Amount, x => x.Amount + 1))
                    ),
                Npgsql = async call =>
                    await Scratch
                        .Sql[call]
                        .ExecuteAsync(
                            "UPDATE {table} SET amount = amount + 1",
                            [
                                [],
                            ]
                        ),
            },
            OnNewTable(
                "delete-many",
                "deletes three quarters of a map of a tenth the size: `DeleteInStepsAsync`, against `DELETE`",
                tenth
            ) with
            {
                Store = async _ => await Scratch.Map.Where(x => x.Status != Status.Open).DeleteInStepsAsync(),
                EfCore = async call =>
                    await Scratch.Ef.UseAsync(db =>
                    {
                        IQueryable<T> done = db.Items.Where(x => x.Status != Status.Open);
                        return call.Side.IsLoom ? done.ExecuteDeleteInStepsAsync() : done.ExecuteDeleteAsync();
                    }),
                Npgsql = async call =>
                    await Scratch
                        .Sql[call]
                        .ExecuteAsync(
                            "DELETE FROM {table} WHERE status <> 0",
                            [
                                [],
                            ]
                        ),
            },
        ];

    private Tables<T> Scratch => scratch!;

    private string ImportFile => $"{shell.Output}-{tables.Name}";

    private IEnumerable<T> Items(int count, int first = 0) =>
        Enumerable.Range(first, count).Select(number => Item.Create<T>(number, records));

    /// <summary>Returns a case that starts with a table of some rows, and whose answer includes all rows that it leaves.</summary>
    private Case OnNewTable(string name, string title, int rows) =>
        new(name, title)
        {
            Writes = true,
            IsBasic = false,
            Before = call => CreateScratchAsync(call, Items(rows)),
            After = call => Task.FromResult<object?>(ReadAndAbandonAsync(call.Side)),
        };

    private Task<ITable<T>> CreateScratchAsync(Call call, IEnumerable<T> items)
    {
        scratch = new(connections, Invariant($"{tables.Name}_round{call.Round}"));
        return scratch.CreateAsync(call.Side, items);
    }

    private async IAsyncEnumerable<T> ReadAndAbandonAsync(Side side)
    {
        await using Tables<T> ending = Scratch;
        await foreach (T item in ending.Of(side)!.ReadAllAsync())
        {
            yield return item;
        }

        await ending.Of(side)!.AbandonAsync();
    }

    private async Task<object?> LoadAsync(Call call)
    {
        await Scratch.Of(call.Side)!.LoadAsync(Items(tenth));
        return null;
    }

    private Task<object?> ExportAsync(Side side, string table) =>
        side.IsLoom ? shell.LoomAsync("map", "export", table) : shell.PsqlAsync($"\\copy {table} TO STDOUT CSV");

    private async Task PrepareImportAsync(Call call)
    {
        if (!File.Exists(ImportFile))
        {
            await using Tables<T> source = new(connections, $"{tables.Name}_source");
            ITable<T> table = await source.CreateAsync(call.Side, Items(tenth));
            await ExportAsync(call.Side, source.Name);
            File.Move(shell.Output, ImportFile);
            await table.AbandonAsync();
        }

        // A map gets its indexes with its first record.
        await CreateScratchAsync(call, Items(1, first: tenth));
    }

    /// <summary>Returns the first 20 records in the order of the new index.</summary>
    private async Task<object?> UseAndDropIndexAsync(Call call)
    {
        if (!call.Side.IsLoom)
        {
            List<T> rows = await tables.Sql.ListAsync(call, "SELECT * FROM {table} ORDER BY amount LIMIT 20");
            await tables.Sql.ExecuteAsync("DROP INDEX by_amount");
            return rows;
        }

        LoomMap<Guid, T> indexed = new(connections.Store, tables.Name);
        indexed.AddIndex("amount", x => x.Amount);
        List<T> items = await indexed.OrderBy(x => x.Amount).Take(20).ToListAsync();
        return await tables.Map.DropIndexAsync("amount")
            ? items
            : throw new InvalidOperationException("No index was built.");
    }
}
