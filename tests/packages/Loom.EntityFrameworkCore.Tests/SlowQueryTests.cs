using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Loom.Core.Diagnostics;
using Loom.EntityFrameworkCore.Tests.Support;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>Goal: a query that lacks an index names the line that adds it, and that very line ends the complaint.</summary>
public sealed class SlowQueryTests : ShopTests
{
    private static readonly string[] Titles = ["a", "b"];

    [Test]
    public Task An_equality() =>
        FollowAsync(
            db => db.Set<Ticket>().Where(x => x.Title == "a" && !x.IsDone),
            modelBuilder => modelBuilder.Entity<Ticket>().HasIndex(x => x.Title)
        );

    [Test]
    public Task A_list() =>
        FollowAsync(
            db => db.Set<Ticket>().Where(x => Titles.Contains(x.Title)),
            modelBuilder => modelBuilder.Entity<Ticket>().HasIndex(x => x.Title)
        );

    [Test]
    public Task An_equality_and_a_range() =>
        FollowAsync(
            db => db.Set<Ticket>().Where(x => x.Rank > 3 && x.Title == "a"),
            modelBuilder => modelBuilder.Entity<Ticket>().HasIndex(x => new { x.Title, x.Rank })
        );

    [Test]
    public Task The_first_rows_of_an_order() =>
        FollowAsync(
            db => db.Set<Ticket>().Where(x => !x.IsDone).OrderByDescending(x => x.Rank).Take(5),
            modelBuilder => modelBuilder.Entity<Ticket>().HasIndex(x => x.Rank)
        );

    [Test]
    public Task A_filter_on_the_parent_of_the_first_row() =>
        FollowAsync(
            db => db.Set<Ticket>().Where(x => x.Team.Name == "a").Take(1),
            modelBuilder => modelBuilder.Entity<Team>().HasIndex(x => x.Name)
        );

    [Test]
    public Task A_join_without_a_foreign_key() =>
        FollowAsync(
            db => db.Set<Team>().Where(x => x.Id == 1 && db.Set<Ticket>().Any(t => t.Title == x.Name)),
            modelBuilder => modelBuilder.Entity<Ticket>().HasIndex(x => x.Title)
        );

    [Test]
    public Task A_property_of_a_subclass() =>
        FollowAsync(
            db => db.Set<Bug>().Where(x => x.Title == "a" && x.Build == 7),
            modelBuilder => modelBuilder.Entity<Bug>().HasIndex(x => new { x.Title, x.Build })
        );

    [Test]
    public Task A_shadow_property() =>
        FollowAsync(
            db => db.Set<Ticket>().Where(x => EF.Property<int>(x, "Tenant") == 1),
            modelBuilder => modelBuilder.Entity<Ticket>().HasIndex("Tenant")
        );

    [Test]
    public Task A_property_of_an_owned_type() =>
        FollowAsync(
            db => db.Set<Team>().Where(x => x.Office.City == "a"),
            modelBuilder => modelBuilder.Entity<Team>().OwnsOne(x => x.Office).HasIndex(x => x.City)
        );

    [Test]
    public Task A_property_of_a_complex_type() =>
        FollowAsync(
            db => db.Set<Team>().Where(x => x.Budget.Amount > 5),
            modelBuilder => modelBuilder.Entity<Team>().HasIndex(x => x.Budget.Amount)
        );

    [Test]
    public Task A_property_bag() =>
        FollowAsync(
            db => db.Set<Dictionary<string, object>>("Bag").Where(x => (int)x["Size"] == 1),
            modelBuilder => modelBuilder.Entity("Bag").HasIndex("Size")
        );

    [Test]
    public async Task A_query_that_no_index_would_help_runs()
    {
        Test.RequiresIndexes = true;
        IQueryable<Ticket> tickets = OpenModel(Build).Set<Ticket>();

        Assert.That(await tickets.Where(x => x.Title.Contains("ab") && !x.IsDone).ToListAsync(), Is.Empty);
        Assert.That(await tickets.OfType<Bug>().OrderBy(x => x.Rank).ToListAsync(), Is.Empty);
        Assert.That(await tickets.Where(x => x.TeamId == 1 && x.Rank > 1).ToListAsync(), Is.Empty);
        Assert.That(await tickets.OrderBy(x => x.Id).Take(3).ToListAsync(), Is.Empty);
    }

    [Test]
    public async Task A_run_that_reads_far_more_rows_than_it_uses_is_listed_without_its_values()
    {
        await SaveManyAsync(Enumerable.Range(0, 1100).Select(i => new Product { Name = $"p{i}", Stock = i }));
        ShopDb db = Open();
        await db.Products.SumAsync(x => x.Stock);
        await db.Products.OrderBy(x => x.Name).Skip(1050).ToListAsync();
        Assert.That(((ILoomStore)Store).SlowQueries.List(), Is.Empty);

        await db.Products.TagWith("the stock page").Where(x => x.Stock == 777).ToListAsync();
        await db.Products.Where(x => x.Stock == 778).ExecuteDeleteAsync();

        SeenSlowQuery[] seen = ((ILoomStore)Store).SlowQueries.List();
        Assert.That(
            seen.Select(one => (one.Map, one.Last.RecordsRead, one.Last.RecordsUsed, one.Last.Advice)),
            Is.EqualTo(
                Enumerable.Repeat(
                    ("db/Products", 1100L, 1L, "modelBuilder.Entity<Product>().HasIndex(x => x.Stock);"),
                    2
                )
            )
        );
        Assert.That(seen[0].Last.Form, Does.Contain("the stock page").And.Contain("WHERE").And.Not.Contain("777"));
    }

    private static void Build(ModelBuilder model)
    {
        model.Entity<Ticket>().Property<int>("Tenant");
        model.Entity<Bug>();
        model.Entity<Team>().ComplexProperty(x => x.Budget);
        model.Entity<Team>().OwnsOne(x => x.Office);
        model.SharedTypeEntity<Dictionary<string, object>>("Bag", bag =>
        {
            bag.IndexerProperty<int>("Id");
            bag.IndexerProperty<int>("Size");
        });
    }

    /// <summary>Checks that the advice is the source code of a fix, and that the query passes with that fix.</summary>
    private async Task FollowAsync<T>(
        Func<DbContext, IQueryable<T>> query,
        Action<ModelBuilder> fix,
        [CallerArgumentExpression(nameof(fix))] string code = ""
    )
    {
        string line = Regex.Replace(code, @"^modelBuilder =>\s*", "") + ";";
        Test.RequiresIndexes = true;
        IQueryable<T> slow = query(OpenModel(Build));

        await Assert.ThatAsync(() => slow.ToListAsync(), Throws.InvalidOperationException.With.Message.EndsWith(line));
        Assert.That(slow.ToQueryString(), Does.EndWith(line));
        IQueryable<T> fast = query(OpenModel(Build + fix));
        Assert.That(await fast.ToListAsync(), Is.Empty);
        Assert.That(fast.ToQueryString(), Does.Contain(" the index IX_"));
    }

    public class Ticket
    {
        public int Id { get; set; }

        public string Title { get; set; } = "";

        public int Rank { get; set; }

        public bool IsDone { get; set; }

        public int TeamId { get; set; }

        public Team Team { get; set; } = null!;
    }

    public sealed class Bug : Ticket
    {
        public int Build { get; set; }
    }

    public sealed class Team
    {
        public int Id { get; set; }

        public string Name { get; set; } = "";

        public Office Office { get; set; } = null!;

        public Budget Budget { get; set; } = null!;
    }

    public sealed record Office(string City);

    public sealed record Budget(decimal Amount);
}
