using System.Data.Common;
using System.Reflection;
using Loom.EntityFrameworkCore.Execution;
using Loom.EntityFrameworkCore.Storage;
using Loom.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Npgsql.EntityFrameworkCore.PostgreSQL.Infrastructure;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Differential;

/// <summary>One drawn model in PostgreSQL, and in Loom three times: as it is, without plain indexes, and with the ways of large tables.</summary>
internal sealed class Comparison : IAsyncDisposable
{
    private readonly LoomTestStore store = new();
    private readonly int seed;
    private readonly Side[] sides;
    private readonly List<string> history = [];

    public Comparison(PostgresServer server, DrawnModel model, int seed)
    {
        this.seed = seed;
        sides =
        [
            new("PostgreSQL", model, new DbContextOptionsBuilder().UseNpgsql(server.ConnectionString, ActLikeLoom))
            {
                Schema = $"seed{seed}",
            },
            new("Loom", model, new DbContextOptionsBuilder().UseLoom(store.Store)),
            new("Loom without plain indexes", model, new DbContextOptionsBuilder().UseLoom(store.Store, "bare"))
            {
                HasPlainIndexes = false,
            },
            new("Loom as on large tables", model, new DbContextOptionsBuilder().UseLoom(store.Store, "large"))
            {
                ActsAsIfLarge = true,
            },
        ];
    }

    /// <summary>How often each kind of step has had each kind of outcome.</summary>
    public required SortedDictionary<string, int> Tally { get; init; }

    private Side Postgres => sides[0];

    public async Task CreateAsync()
    {
        await Postgres.Database.OpenConnectionAsync();
        await Postgres.GetService<IRelationalDatabaseCreator>().CreateTablesAsync();
        await sides[1].Database.EnsureCreatedAsync();
    }

    /// <summary>Runs a step in each database, and returns the outcome on which all must agree.</summary>
    public async Task<string> RunAsync(Step step)
    {
        string expected = await RunAsync(Postgres, step);
        foreach (Side side in sides[1..])
        {
            string actual = await RunAsync(side, step);
            if (actual != expected || expected.StartsWith("crash", StringComparison.Ordinal))
            {
                Assert.Fail(Describe(step, side, expected, actual));
            }
        }

        string outcome =
            expected.StartsWith("error", StringComparison.Ordinal) ? expected
            : expected is "" or "0" ? "no rows"
            : "ok";
        string kind = $"{step.Kind}: {outcome}";
        Tally[kind] = Tally.GetValueOrDefault(kind) + 1;
        if (step.Kind is not ("query" or "table"))
        {
            history.Add($"{step.Kind} {step.Detail}: {expected}");
        }

        return expected;
    }

    /// <summary>Compares all rows of a table, and notes them for later draws.</summary>
    public Task CompareAsync(DrawnTable table) => RunAsync(new("table", table.Name, async db =>
            {
                List<Row> rows = await db.Set<Row>(table.Name).ToListAsync();
                if (db == Postgres)
                {
                    table.Present = [.. rows.OrderBy(Shown.Value, StringComparer.Ordinal)];
                }

                return Shown.Rows(rows, isSorted: false);
            }));

    public async ValueTask DisposeAsync()
    {
        foreach (Side side in sides)
        {
            await side.DisposeAsync();
        }

        await store.DisposeAsync();
    }

    private static void ActLikeLoom(NpgsqlDbContextOptionsBuilder npgsql)
    {
        // In a batch, the error of a later row would hide that an earlier one is gone.
        npgsql.MaxBatchSize(1);

        // Nulls sort first. Npgsql has this switch for its own run of EF Core's tests.
        npgsql
            .GetType()
            .GetMethod("ReverseNullOrdering", BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)!
            .Invoke(npgsql, [true]);
    }

    private static string Lacking(string rows, string others)
    {
        List<string> rest = [.. rows.Split('\n')];
        Array.ForEach(others.Split('\n'), one => rest.Remove(one));
        return string.Join('\n', rest.Take(8));
    }

    private async Task<string> RunAsync(Side side, Step step)
    {
        // On Loom a failed statement does not abort its transaction.
        IDbContextTransaction? guarded =
            side == Postgres && step.Kind.StartsWith("Execute", StringComparison.Ordinal)
                ? side.Database.CurrentTransaction
                : null;
        await (guarded?.CreateSavepointAsync("statement") ?? Task.CompletedTask);
        side.Commands.Texts.Clear();
        Snapshot.RowsBeforeSweep.Value = side.ActsAsIfLarge ? 3 : null;
        Execution.TurningScan.FewTiesInTests.Value = side.ActsAsIfLarge ? 1 : null;
        RepeatedSeek.CostOfHash.Value = side.ActsAsIfLarge ? 5 : null;
        try
        {
            return await step.Run(side);
        }
        catch (Exception error)
        {
            await (guarded?.RollbackToSavepointAsync("statement") ?? Task.CompletedTask);
            side.Commands.Texts.Add(error.GetBaseException().Message);
            return Shown.Error(error) ?? $"crash {error}";
        }
    }

    private string Describe(Step step, Side side, string expected, string actual) =>
        $"""
            Seed {seed} (LOOM_SEEDS={seed}): {side.Name} differs from PostgreSQL in {step.Kind} {step.Detail}
            --- Only PostgreSQL, of {expected.Split('\n').Length} lines (if both lists are empty, the order differs):
            {Lacking(expected, actual)}
            --- Only {side.Name}, of {actual.Split('\n').Length} lines:
            {Lacking(actual, expected)}
            --- PostgreSQL ran:
            {string.Join('\n', Postgres.Commands.Texts)}
            --- {side.Name} ran:
            {string.Join('\n', side.Commands.Texts)}
            --- The last writes:
            {string.Join('\n', history.TakeLast(3))}
            --- The model:
            {Postgres.Database.GenerateCreateScript().ReplaceLineEndings("").Replace(
                ";",
                ";\n",
                StringComparison.Ordinal
            )}
            """;

    private sealed class Side(string name, DrawnModel model, DbContextOptionsBuilder options)
        : DbContext(options.Options)
    {
        public string Name => name;

        public string? Schema { get; init; }

        public bool HasPlainIndexes { get; init; } = true;

        /// <summary>Whether its scans follow the disk, and its joins use hash tables, after a few rows.</summary>
        public bool ActsAsIfLarge { get; init; }

        public CommandTexts Commands { get; } = new();

        protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) =>
            optionsBuilder
                .UseQueryTrackingBehavior(QueryTrackingBehavior.NoTracking)
                .ReplaceService<IModelCacheKeyFactory, ModelOfEachContext>()
                .AddInterceptors(Commands);

        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            model.Build(modelBuilder.HasDefaultSchema(Schema), HasPlainIndexes);
    }

    private sealed class ModelOfEachContext : IModelCacheKeyFactory
    {
        public object Create(DbContext context, bool designTime) => (context.ContextId.InstanceId, designTime);
    }

    private sealed class CommandTexts : DbCommandInterceptor
    {
        public List<string> Texts { get; } = [];

        public override DbCommand CommandInitialized(CommandEndEventData eventData, DbCommand result)
        {
            Texts.Add(result.CommandText);
            return result;
        }
    }
}

/// <summary>Something that each database does, and whose outcome is compared as text.</summary>
internal sealed record Step(string Kind, string Detail, Func<DbContext, Task<string>> Run);
