using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata.Builders;
using Npgsql;

namespace Loom.Bench.Wide.Records;

/// <summary>The records in the only table of a database of EF Core, which is in Loom or in PostgreSQL.</summary>
internal sealed class EfTable<T>(DbContextOptions<ItemContext<T>> options) : ITable<T>
    where T : Item
{
    /// <summary>A commit of Loom holds 1.5 MiB, which is more than this many articles.</summary>
    private const int RowsPerSave = 250;

    private readonly PooledDbContextFactory<ItemContext<T>> contexts = new(options);

    /// <summary>Makes a call with a context from the pool.</summary>
    public async Task<TResult> UseAsync<TResult>(Func<ItemContext<T>, Task<TResult>> call)
    {
        await using ItemContext<T> db = await contexts.CreateDbContextAsync();
        return await call(db);
    }

    /// <summary>Runs a query whose results are not tracked.</summary>
    public Task<List<TRow>> ListAsync<TRow>(Func<IQueryable<T>, IQueryable<TRow>> query) =>
        UseAsync(db => query(db.Items.AsNoTracking()).ToListAsync());

    /// <summary>Runs a query, and keeps only one row at a time.</summary>
    public async IAsyncEnumerable<T> StreamAsync(Func<IQueryable<T>, IQueryable<T>> query)
    {
        await using ItemContext<T> db = await contexts.CreateDbContextAsync();
        await foreach (T item in query(db.Items.AsNoTracking()).AsAsyncEnumerable())
        {
            yield return item;
        }
    }

    /// <summary>Inserts records in one transaction, and returns their number.</summary>
    public Task<int> InsertAsync(IEnumerable<T> items) =>
        UseAsync(db =>
        {
            db.Items.AddRange(items);
            return db.SaveChangesAsync();
        });

    public Task CreateAsync() => UseAsync(db => db.Database.EnsureCreatedAsync());

    public async Task LoadAsync(IEnumerable<T> items)
    {
        foreach (T[] some in items.Chunk(RowsPerSave))
        {
            await InsertAsync(some);
        }
    }

    public async Task SettleAsync()
    {
        await OnPostgresAsync("VACUUM ANALYZE");
        await OnPostgresAsync("CHECKPOINT");
    }

    public IAsyncEnumerable<T> ReadAllAsync() => StreamAsync(items => items);

    public Task AbandonAsync() => OnPostgresAsync("DROP TABLE \"Items\"");

    /// <summary>Each database has a pool of its own, and all of them together would use up PostgreSQL's connections.</summary>
    public async ValueTask DisposeAsync()
    {
        await using ItemContext<T> db = await contexts.CreateDbContextAsync();
        if (db.Database.IsNpgsql())
        {
            NpgsqlConnection.ClearPool((NpgsqlConnection)db.Database.GetDbConnection());
        }
    }

    private Task<int> OnPostgresAsync(string sql) =>
        UseAsync(db => db.Database.IsNpgsql() ? db.Database.ExecuteSqlRawAsync(sql) : Task.FromResult(0));
}

internal sealed class ItemContext<T>(DbContextOptions<ItemContext<T>> options) : DbContext(options)
    where T : Item
{
    public DbSet<T> Items => Set<T>();

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        EntityTypeBuilder<T> items = modelBuilder.Entity<T>();
        items.Property(item => item.Id).ValueGeneratedNever();
        items.HasIndex(item => item.Created);
        items.HasIndex(item => item.Owner);
        if (items is EntityTypeBuilder<Invoice> invoices)
        {
            invoices.ComplexCollection(invoice => invoice.Lines).ToJson();
        }
    }
}
