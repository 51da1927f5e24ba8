using System.Data;
using Loom.TestSupport;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Differential;

/// <summary>Draws models, rows, queries and writes, and compares each outcome with that of a real PostgreSQL.</summary>
[Category(Tier.Slow)]
[NonParallelizable]
internal sealed class DrawnModelTests
{
    private const int RowsOfTable = 24;
    private const int Rounds = 4;
    private const int WritesOfRound = 10;
    private const int QueryShapes = 30;

    private readonly SortedDictionary<string, int> tally = new(StringComparer.Ordinal);
    private PostgresServer? server;

    private static IEnumerable<int> Seeds => Draws.Seeds(2);

    [OneTimeSetUp]
    public void StartPostgres()
    {
        server = new();
        server.Start();
    }

    [OneTimeTearDown]
    public void StopPostgres()
    {
        server?.Dispose();
        TestContext.Progress.WriteLine(string.Join('\n', tally.Select(one => $"{one.Value, 7} {one.Key}")));
    }

    [TestCaseSource(nameof(Seeds))]
    public async Task Queries_and_writes_have_the_outcomes_of_PostgreSQL(int seed)
    {
        Random random = new(seed);
        DrawnModel model = new(random);
        DrawnWrites writes = new(model, random);
        await using Comparison all = new(server!, model, seed) { Tally = tally };
        await all.CreateAsync();
        foreach (DrawnTable table in model.Tables)
        {
            for (int i = 0; i < RowsOfTable; i++)
            {
                Row row = writes.NewRow(table);
                if (await all.RunAsync(DrawnWrites.Insert(table, row)) == "1")
                {
                    table.Present.Add(row);
                }
            }
        }

        // Compiling takes most of a query's time, so each runs in all rounds, with other parameters and on other rows.
        int[] shapes = [.. Enumerable.Range(0, QueryShapes).Select(_ => random.Next())];
        await CompareTablesAsync();
        await QueryAsync();
        for (int round = 0; round < Rounds; round++)
        {
            bool inTransaction = round % 2 == 0;
            if (inTransaction)
            {
                IsolationLevel level = random.Pick([
                    IsolationLevel.ReadCommitted,
                    IsolationLevel.RepeatableRead,
                    IsolationLevel.Serializable,
                ]);
                await ControlAsync($"begin {level}", db => db.BeginTransactionAsync(level));
            }

            await WriteAsync(inTransaction);
            await QueryAsync();
            if (inTransaction)
            {
                await (
                    random.OneIn(4)
                        ? ControlAsync("roll back", db => db.RollbackTransactionAsync())
                        : ControlAsync("commit", db => db.CommitTransactionAsync())
                );
            }
        }

        async Task WriteAsync(bool inTransaction)
        {
            int savepoints = 0;
            for (int i = 0; i < WritesOfRound; i++)
            {
                if (inTransaction && random.OneIn(4))
                {
                    string name = $"s{savepoints++}";
                    await ControlAsync($"save {name}", db => db.CurrentTransaction!.CreateSavepointAsync(name));
                }

                await all.RunAsync(writes.Draw());
                await CompareTablesAsync();
                if (savepoints > 0 && random.OneIn(4))
                {
                    savepoints = random.Next(savepoints);
                    string name = $"s{savepoints}";
                    await (
                        random.OneIn(3)
                            ? ControlAsync($"release {name}", db => db.CurrentTransaction!.ReleaseSavepointAsync(name))
                            : ControlAsync($"roll back to {name}", db =>
                                db.CurrentTransaction!.RollbackToSavepointAsync(name)
                            )
                    );
                }
            }
        }

        async Task QueryAsync()
        {
            foreach (int shape in shapes)
            {
                await all.RunAsync(new Queries(model, new(shape), random).Draw());
            }
        }

        async Task CompareTablesAsync()
        {
            foreach (DrawnTable table in model.Tables)
            {
                await all.CompareAsync(table);
            }
        }

        async Task ControlAsync(string what, Func<DatabaseFacade, Task> act)
        {
            await all.RunAsync(new("transaction", what, async db =>
                {
                    await act(db.Database);
                    return "done";
                }));
            await CompareTablesAsync();
        }
    }
}
