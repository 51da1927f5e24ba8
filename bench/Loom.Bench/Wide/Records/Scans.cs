using Microsoft.EntityFrameworkCore;

namespace Loom.Bench.Wide.Records;

/// <summary>The cases that no index helps.</summary>
internal sealed class Scans<T>(Tables<T> tables, int records)
    where T : Item, new()
{
    private const long HighAmount = Item.MaxAmount * 4L / 5;

    public Case[] Cases =>
        [
            new("count", "counts with a filter, without an index")
            {
                Store = async _ => await Map.LongCountAsync(x => x.Amount > HighAmount),
                EfCore = async _ => await Ef.UseAsync(db => db.Items.LongCountAsync(x => x.Amount > HighAmount)),
                Npgsql = call => Sql[call].ScalarAsync("SELECT count(*) FROM {table} WHERE amount > $1", HighAmount),
            },
            new("top", "lists the top 20, without an index")
            {
                IsBasic = false,
                Store = async _ => await Map.OrderByDescending(x => x.Amount).Take(20).ToListAsync(),
                EfCore = async _ => await Ef.ListAsync(items => items.OrderByDescending(x => x.Amount).Take(20)),
                Npgsql = async call => await Sql.ListAsync(call, "SELECT * FROM {table} ORDER BY amount DESC LIMIT 20"),
            },
            new("groups", "counts and sums by status, without an index")
            {
                IsBasic = false,
                IsOrdered = false,
                Store = async _ =>
                    await Map.GroupBy(x => x.Status)
                        .Select(g => new StatusSum(g.Key, g.Count(), g.Sum(x => x.Amount)))
                        .ToListAsync(),
                EfCore = async _ =>
                    await Ef.ListAsync(items =>
                        items.GroupBy(x => x.Status).Select(g => new StatusSum(g.Key, g.Count(), g.Sum(x => x.Amount)))
                    ),
                Npgsql = async call =>
                    await Sql[call]
                        .ListAsync(
                            "SELECT status, count(*)::int, sum(amount)::bigint FROM {table} GROUP BY status",
                            row => new StatusSum((Status)row.GetInt32(0), row.GetInt32(1), row.GetInt64(2))
                        ),
            },
            new("search", "lists the records whose title contains a text")
            {
                IsBasic = false,
                IsOrdered = false,
                Store = async _ => await Map.Where(x => x.Title.Contains("1234")).ToListAsync(),
                EfCore = async _ => await Ef.ListAsync(items => items.Where(x => x.Title.Contains("1234"))),
                Npgsql = async call => await Sql.ListAsync(call, "SELECT * FROM {table} WHERE title LIKE '%1234%'"),
            },
            new("keys", "lists all keys")
            {
                IsOrdered = false,
                Store = async _ => await Map.Select((key, _) => key).ToListAsync(),
                EfCore = async _ => await Ef.ListAsync(items => items.Select(x => x.Id)),
                Npgsql = async call => await Sql[call].ListAsync("SELECT id FROM {table}", row => row.GetGuid(0)),
            },
            new("stream", "streams all records")
            {
                IsBasic = false,
                IsOrdered = false,
                Store = _ => Stream(Map.AsAsyncEnumerable()),
                EfCore = _ => Stream(Ef.ReadAllAsync()),
                Npgsql = call => Stream(Sql.StreamAsync(call, "SELECT * FROM {table}")),
            },
            new("sort", "streams all records, sorted without an index")
            {
                IsBasic = false,
                Store = _ => Stream(Map.OrderBy(x => x.Amount).AsAsyncEnumerable()),
                EfCore = _ => Stream(Ef.StreamAsync(items => items.OrderBy(x => x.Amount))),
                Npgsql = call => Stream(Sql.StreamAsync(call, "SELECT * FROM {table} ORDER BY amount")),
            },
            new("deep-page", "lists 20 records from the middle of a sort without an index")
            {
                IsBasic = false,
                Store = async _ => await Map.OrderBy(x => x.Amount).Skip(records / 2).Take(20).ToListAsync(),
                EfCore = async _ =>
                    await Ef.ListAsync(items => items.OrderBy(x => x.Amount).Skip(records / 2).Take(20)),
                Npgsql = async call =>
                    await Sql.ListAsync(call, "SELECT * FROM {table} ORDER BY amount OFFSET $1 LIMIT 20", records / 2),
            },
        ];

    private LoomMap<Guid, T> Map => tables.Map;

    private SqlTable<T> Sql => tables.Sql;

    private EfTable<T> Ef => tables.Ef;

    private static Task<object?> Stream(IAsyncEnumerable<T> items) => Task.FromResult<object?>(items);
}
