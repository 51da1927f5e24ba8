using Microsoft.EntityFrameworkCore;

namespace Loom.Bench.Wide.Records;

/// <summary>The cases that find records by their key or by an index.</summary>
internal sealed class ShortReads<T>(Tables<T> tables, int records)
    where T : Item, new()
{
    private const int PageRows = 50;

    /// <summary>More values than the 2,000 for which a query makes a range each.</summary>
    private const int ListedTimes = 2500;

    private string? secondPage;

    public Case[] Cases =>
        [
            new("get", "gets a record by its key")
            {
                Callers = Case.OneAndMany,
                Store = async call => await Map.GetAsync(KeyOf(call)),
                EfCore = async call => await Ef.UseAsync(db => db.Items.FindAsync(KeyOf(call)).AsTask()),
                Npgsql = async call => await Sql.ListAsync(call, "SELECT * FROM {table} WHERE id = $1", KeyOf(call)),
            },
            new("newest", "lists the newest 20 records by an index")
            {
                Callers = Case.OneAndMany,
                Store = async _ => await Map.OrderByDescending(x => x.Created).Take(20).ToListAsync(),
                EfCore = async _ => await Ef.ListAsync(items => items.OrderByDescending(x => x.Created).Take(20)),
                Npgsql = async call =>
                    await Sql.ListAsync(call, "SELECT * FROM {table} ORDER BY created DESC LIMIT 20"),
            },
            new("records", "lists the 200 records of an owner by an index")
            {
                IsOrdered = false,
                Store = async call => await Owned(OwnerOf(call)).ToListAsync(),
                EfCore = async call => await Ef.ListAsync(items => Owned(items, OwnerOf(call))),
                Npgsql = async call =>
                    await Sql.ListAsync(call, "SELECT * FROM {table} WHERE owner = $1", OwnerOf(call)),
            },
            new("titles", "selects the 200 titles of an owner by an index")
            {
                IsOrdered = false,
                Store = async call => await Owned(OwnerOf(call)).Select(x => x.Title).ToListAsync(),
                EfCore = async call => await Ef.ListAsync(items => Owned(items, OwnerOf(call)).Select(x => x.Title)),
                Npgsql = async call =>
                    await Sql[call]
                        .ListAsync(
                            "SELECT title FROM {table} WHERE owner = $1",
                            row => row.GetString(0),
                            OwnerOf(call)
                        ),
            },
            new("next-page", "lists the second page of 50 records by an index, with a cursor")
            {
                IsBasic = false,
                Store = async _ =>
                {
                    secondPage ??= (await Map.OrderBy(x => x.Created).ToPageAsync(PageRows)).NextCursor;
                    return (await Map.OrderBy(x => x.Created).ToPageAsync(PageRows, secondPage)).Items;
                },
                Npgsql = async call =>
                    await Sql.ListAsync(
                        call,
                        "SELECT * FROM {table} WHERE created >= $1 ORDER BY created LIMIT 50",
                        Item.TimeOf(PageRows)
                    ),
            },
            new("range-count", "counts with a filter among the tenth of the records that an index finds")
            {
                IsBasic = false,
                Store = async _ => await Map.LongCountAsync(x => x.Created < EndOfTenth && x.Status == Status.Open),
                EfCore = async _ =>
                    await Ef.UseAsync(db =>
                        db.Items.LongCountAsync(x => x.Created < EndOfTenth && x.Status == Status.Open)
                    ),
                Npgsql = call =>
                    Sql[call].ScalarAsync("SELECT count(*) FROM {table} WHERE created < $1 AND status = 0", EndOfTenth),
            },
            new("contains", "lists the records whose indexed time is in a list of 2,500, of which a tenth exist")
            {
                IsBasic = false,
                IsOrdered = false,
                Store = async call =>
                {
                    DateTime[] times = TimesOf(call);
                    return await Map.Where(x => times.Contains(x.Created)).ToListAsync();
                },
                EfCore = async call =>
                {
                    DateTime[] times = TimesOf(call);
                    return await Ef.ListAsync(items => items.Where(x => times.Contains(x.Created)));
                },
                Npgsql = async call =>
                    await Sql.ListAsync(call, "SELECT * FROM {table} WHERE created = ANY($1)", TimesOf(call)),
            },
        ];

    private LoomMap<Guid, T> Map => tables.Map;

    private SqlTable<T> Sql => tables.Sql;

    private EfTable<T> Ef => tables.Ef;

    private DateTime EndOfTenth => Item.TimeOf(records / 10);

    private static IQueryable<T> Owned(IQueryable<T> items, int owner) => items.Where(x => x.Owner == owner);

    private LoomQuery<Guid, T> Owned(int owner) => Map.Where(x => x.Owner == owner);

    private Guid KeyOf(Call call) => Item.KeyOf(call.Below(records));

    private int OwnerOf(Call call) => call.Below(records / Item.PerOwner);

    /// <summary>The times are spread over the whole map. Those that lie between two seconds find no record.</summary>
    private DateTime[] TimesOf(Call call)
    {
        int distance = records / ListedTimes;
        int first = call.Below(distance);
        return
        [
            .. Enumerable
                .Range(0, ListedTimes)
                .Select(i => Item.TimeOf(first + (i * distance)).AddMilliseconds(i % 10)),
        ];
    }
}
