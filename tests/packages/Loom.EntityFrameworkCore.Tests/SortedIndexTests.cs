using System.Linq.Expressions;
using Loom.EntityFrameworkCore.Tests.Support;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>Goal: a page in the order of an index has the rows of LINQ, and stops early however many rows tie.</summary>
public sealed class SortedIndexTests : ShopTests
{
    private static readonly Dictionary<string, Expression<Func<Ticket, object?>>> Keys = new()
    {
        ["team"] = one => one.Team,
        ["id"] = one => one.Id,
        ["priority"] = one => one.Priority,
        ["label"] = one => one.Label,
        ["rank"] = one => one.Rank,
    };

    private static readonly int[] Outer = [2, 0];

    [TestCase("priority team id")]
    [TestCase("priority label team id")]
    [TestCase("priority label rank team id")]
    [TestCase("rank team id")]
    [TestCase("team id")]
    [TestCase("team priority id")]
    public async Task Each_mix_of_directions_has_the_rows_of_LINQ(string order)
    {
        (DbContext db, List<Ticket> all) = await FillAsync(300);
        string[] keys = order.Split(' ');
        await CheckAsync();

        await db.Database.BeginTransactionAsync();
        db.RemoveRange(all.Where(one => one.Id % 7 == 0));
        all.RemoveAll(one => one.Id % 7 == 0);
        all.AddRange(Enumerable.Range(300, 40).Select(TicketOf));
        db.AddRange(all[^40..]);
        await db.SaveChangesAsync();
        await CheckAsync();

        async Task CheckAsync()
        {
            for (int directions = 0; directions < 1 << keys.Length; directions++)
            {
                foreach (Func<IQueryable<Ticket>, IQueryable<int>> query in Queries(keys, directions))
                {
                    Assert.That(
                        await query(db.Set<Ticket>()).ToListAsync(),
                        Is.EqualTo(query(all.AsQueryable())),
                        $"directions {directions:b}"
                    );
                }
            }
        }
    }

    [TestCase("priority team id")]
    [TestCase("priority label")]
    [TestCase("team id")]
    public async Task A_page_reads_few_rows_however_many_tie(string order)
    {
        (DbContext db, _) = await FillAsync(3600);
        string[] keys = order.Split(' ');

        IQueryable<Ticket> all = db.Set<Ticket>();
        IQueryable<Ticket>[] filtered =
            keys[0] == "priority"
                ?
                [
                    all.Where(one => one.Priority < 2),
                    all.Where(one => one.Priority > 0),
                    all.Where(one => Outer.Contains(one.Priority)),
                ]
                : [all.Where(one => one.Team < 1), all.Where(one => one.Team > 0)];
        for (int directions = 0; directions < 1 << keys.Length; directions++)
        {
            foreach (IQueryable<Ticket> rows in filtered.Append(all))
            {
                Assert.That(await Sorted(rows, keys, directions).Take(20).ToListAsync(), Has.Count.EqualTo(20));
            }
        }

        Assert.That(((ILoomStore)Store).SlowQueries.List(), Is.Empty);
    }

    private static Func<IQueryable<Ticket>, IQueryable<int>>[] Queries(string[] keys, int directions) =>
        [
            all => Sorted(all, keys, directions).Select(one => one.Id),
            all => Sorted(all, keys, directions).Skip(90).Take(150).Select(one => one.Id),
            all => Sorted(all.Where(one => one.Priority == 1), keys, directions).Take(70).Select(one => one.Id),
            all =>
                Sorted(all.Where(one => Outer.Contains(one.Priority)), keys, directions)
                    .Take(120)
                    .Select(one => one.Id),
            all =>
                Sorted(all.Where(one => one.Rank >= 3 && one.Rank < 20), keys, directions)
                    .Take(200)
                    .Select(one => one.Id),
            all => Sorted(all.Where(one => one.Priority > 0), keys, directions).Take(120).Select(one => one.Id),
            all =>
                Sorted(all.Where(one => one.Team == 1 && one.Rank != 3), keys, directions)
                    .Take(70)
                    .Select(one => one.Id),
        ];

    private static IQueryable<Ticket> Sorted(IQueryable<Ticket> all, string[] keys, int directions)
    {
        IOrderedQueryable<Ticket> sorted =
            directions % 2 == 0 ? all.OrderBy(Keys[keys[0]]) : all.OrderByDescending(Keys[keys[0]]);
        for (int i = 1; i < keys.Length; i++)
        {
            sorted = (directions >> i) % 2 == 0 ? sorted.ThenBy(Keys[keys[i]]) : sorted.ThenByDescending(Keys[keys[i]]);
        }

        return sorted;
    }

    private static Ticket TicketOf(int id) =>
        new()
        {
            Team = id % 2,
            Id = id,
            Priority = id % 3,
            Label = id % 5 == 0 ? null : new('a', id / 7 % 3),
            Rank = id * 77 % 40,
        };

    private static void Build(ModelBuilder model)
    {
        model.Entity<Ticket>().HasKey(one => new { one.Team, one.Id });
        model.Entity<Ticket>().HasIndex(one => one.Priority);
        model.Entity<Ticket>().HasIndex(one => one.Rank);
        model.Entity<Ticket>().HasIndex(one => new { one.Priority, one.Label });
        model.Entity<Ticket>().HasIndex(one => new { one.Team, one.Priority });
    }

    private async Task<(DbContext Db, List<Ticket> All)> FillAsync(int rows)
    {
        DbContext db = OpenModel(Build);
        List<Ticket> all = [.. Enumerable.Range(0, rows).Select(TicketOf)];
        db.AddRange(all);
        await db.SaveChangesAsync();
        return (db, all);
    }

    public sealed class Ticket
    {
        public int Team { get; set; }

        public int Id { get; set; }

        public int Priority { get; set; }

        public string? Label { get; set; }

        public int Rank { get; set; }
    }
}
