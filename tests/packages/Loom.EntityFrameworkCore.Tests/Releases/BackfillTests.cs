using System.Data.Common;
using System.Linq.Expressions;
using Loom.Core.Model;
using Loom.EntityFrameworkCore.Tests.Support;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.Extensions.Logging;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Releases;

/// <summary>Goal: a backfill reaches each row without a value and no other, and a named update changes each row once.</summary>
public sealed class BackfillTests : ShopTests
{
    private static readonly Action<ModelBuilder> Slugged = Blog.With(model => Blog.Slugs(model));

    private DbContext old;

    [SetUp]
    public async Task AddPostsAsync()
    {
        old = OpenModel(Blog.First);
        await old.InsertAsync(new Post { Title = "A" }, new Post { Title = "B" }, new Author());
    }

    [Test]
    public async Task One_deployment_adds_a_required_unique_column_and_fills_also_the_rows_of_old_servers()
    {
        DbContext next = OpenModel(Slugged);
        await next.InsertAsync(new Post { Title = "C", Slug = "mine" });

        await old.InsertAsync(new Post { Title = "D" }, new Post { Title = "E" });
        await old.Set<Post>()
            .Where(one => one.Id == 1)
            .ExecuteUpdateAsync(set => set.SetProperty(one => one.Title, "Z"));
        await old.Set<Post>().ExecuteUpdateAsync(set => set.SetProperty(one => one.Views, 7));

        Assert.That(await next.Database.GetPendingMigrationsAsync(), Is.Not.Empty);
        Assert.That(await SlugsAsync(next), Is.EqualTo(["z-1", "b-2", "mine", "d-4", "e-5"]));
        Assert.That(await next.Database.GetPendingMigrationsAsync(), Is.Empty);
    }

    [Test]
    public async Task A_row_that_arrives_while_a_query_waits_for_its_barrier_is_filled_too()
    {
        DbContext next = OpenModel(Slugged, options =>
            options.AddInterceptors(new BeforeQuery(() => old.InsertAsync(new Post { Title = "C" })))
        );

        Assert.That(await SlugsAsync(next), Is.EqualTo(["a-1", "b-2", "c-3"]));
    }

    [Test]
    public async Task A_copy_leaves_a_column_to_its_backfill_and_warns_of_an_update_that_could_run_again()
    {
        await old.Set<Post>().ExecuteUpdateInStepsAsync("bonus", set => set.SetProperty(one => one.Views, 1));
        DbContext target = OpenModel(Slugged, options => options.UseLoom(Store, "other"));

        LoomCopyResult result = await old.CopyToAsync(target);

        Assert.That(await SlugsAsync(target), Is.EqualTo(["a-1", "b-2"]));
        Assert.That(result.Warnings, Has.One.Contain("the update 'bonus' has run on Post"));
    }

    [Test]
    public async Task A_copy_leaves_a_required_foreign_key_to_its_backfill()
    {
        DbContext target = OpenModel(
            Blog.With(model =>
                model
                    .Entity<Post>()
                    .HasBackfill(e => EF.Property<int>(e, "EditorId"), e => 1)
                    .HasOne<Author>()
                    .WithMany()
                    .HasForeignKey("EditorId")
            ),
            options => options.UseLoom(Store, "other")
        );

        await old.CopyToAsync(target);

        Assert.That(
            await target.Set<Post>().Select(one => EF.Property<int>(one, "EditorId")).ToListAsync(),
            Is.EqualTo([1, 1])
        );
    }

    [Test]
    public async Task A_backfill_that_reads_a_filtered_entity_must_say_which_rows_count()
    {
        await SaveAsync(new Customer { Name = "a", Orders = [new() { Number = 1 }, new()] });

        await Assert.ThatAsync(
            () => Counting(e => e.Orders.Count).Database.MigrateAsync(),
            Throws
                .TypeOf<NotSupportedException>()
                .With.Message.Contain("e.Orders.AsQueryable().IgnoreQueryFilters().Count(")
        );
        DbContext next = Counting(e => e.Orders.AsQueryable().IgnoreQueryFilters().Count(o => o.Number != null));
        Assert.That(
            await next.Set<Customer>().Select(one => EF.Property<int>(one, "Count")).SingleAsync(),
            Is.EqualTo(1)
        );

        DbContext Counting(Expression<Func<Customer, int>> count) =>
            OpenModel(model =>
            {
                model.HasRemovedTables("Author", "Post");
                model
                    .Entity<Order>()
                    .ToTable("Orders")
                    .Ignore(one => one.Lines)
                    .HasQueryFilter(one => one.Number != null);
                model.Entity<Customer>().ToTable("Customers").HasBackfill(e => EF.Property<int>(e, "Count"), count);
            });
    }

    [Test]
    public async Task The_advice_for_a_backfill_from_a_parent_works()
    {
        await SaveAsync(new Customer { Name = "a", Orders = [new()] });
        await using Parents wrong = new(new DbContextOptionsBuilder<Parents>().UseLoom(Store).Options);
        await using Subqueries right = new(new DbContextOptionsBuilder<Subqueries>().UseLoom(Store).Options);

        await Assert.ThatAsync(
            () => wrong.Database.MigrateAsync(),
            Throws.TypeOf<NotSupportedException>().With.Message.Contain("write a subquery")
        );
        Assert.That(
            await right.Set<Order>().Select(one => EF.Property<string>(one, "Buyer")).SingleAsync(),
            Is.EqualTo("a")
        );
    }

    [Test]
    public async Task A_query_builds_a_dropped_unique_index_again_if_its_backfill_needs_that()
    {
        DbContext next = OpenModel(Slugged);
        await next.Database.MigrateAsync();
        MapKeys map = new("db/Post");
        StoredIndex unique = StoredIndex
            .ReadAll(Store.Range(StoredIndex.Query(map.Records)))
            .Single(one => one.Definition.IsUnique);
        await Store.TransactAsync(new([], [IndexOperation.Of(IndexAction.Drop, map, unique.Id)], []));
        await old.InsertAsync(new Post { Title = "C" });

        Assert.That(await SlugsAsync(next), Is.EqualTo(["a-1", "b-2", "c-3"]));
    }

    [Test]
    public async Task The_advice_for_a_column_that_becomes_required_works_also_for_the_nulls_of_old_servers()
    {
        await old.InsertAsync(new Author { Name = "Ann" });
        DbContext bare = OpenModel(Blog.With(model => model.Entity<Author>().Property(one => one.Name).IsRequired()));
        Assert.That(
            (await FailureOfAsync(() => bare.Database.MigrateAsync())).Message,
            Does.Contain("HasBackfill(e => e.Name, e => ...)")
        );

        DbContext next = OpenModel(
            Blog.With(model =>
                model.Entity<Author>().HasBackfill(e => e.Name, e => "nobody").Property(one => one.Name).IsRequired()
            )
        );
        await next.Database.MigrateAsync();
        await OpenModel(Blog.With(_ => { })).InsertAsync(new Author());

        Assert.That(
            await next.Set<Author>().Select(one => one.Name).ToListAsync(),
            Is.EqualTo(["nobody", "Ann", "nobody"])
        );
    }

    [Test]
    public async Task A_backfill_of_an_optional_column_may_give_null_and_keeps_the_nulls_of_its_own_release()
    {
        DbContext next = OpenModel(
            Blog.With(model =>
                model
                    .Entity<Post>()
                    .HasBackfill(e => EF.Property<string?>(e, "Note"), e => e.Title == "B" ? null : e.Title)
            )
        );
        await next.InsertAsync(new Post { Title = "C" });

        await old.InsertAsync(new Post { Title = "D" });

        Assert.That(
            await next.Set<Post>().Select(e => EF.Property<string?>(e, "Note")).ToListAsync(),
            Is.EqualTo(["A", null, null, "D"])
        );
        Assert.That(await next.Database.GetPendingMigrationsAsync(), Is.Empty);
    }

    [Test]
    public async Task The_advice_for_another_type_works()
    {
        DbContext bare = OpenModel(
            Blog.With(model => model.Entity<Post>().Property(one => one.Views).HasConversion<uint>())
        );
        await old.Set<Post>().ExecuteUpdateAsync(set => set.SetProperty(one => one.Views, one => 10 * one.Id));
        Assert.That(
            (await FailureOfAsync(() => bare.Database.MigrateAsync())).Message,
            Does.Contain("Property<Int32>(\"OldViews\").HasColumnName(\"Views\")")
                .And.Contain("HasBackfill(e => e.Views")
        );

        DbContext next = OpenModel(
            Blog.With(model =>
            {
                model.Entity<Post>().Property<int>("OldViews").HasColumnName("Views");
                model.Entity<Post>().Property(one => one.Views).HasConversion<uint>().HasColumnName("Views2");
                model.Entity<Post>().HasBackfill(e => e.Views, e => EF.Property<int>(e, "OldViews"));
            })
        );

        Assert.That(await next.Set<Post>().Select(one => one.Views).ToListAsync(), Is.EqualTo([10, 20]));
    }

    [Test]
    public async Task A_backfill_gives_a_new_required_foreign_key_and_a_generated_column_their_values()
    {
        DbContext next = OpenModel(
            Blog.With(model =>
            {
                model.Entity<Post>().HasBackfill(e => EF.Property<int>(e, "EditorId"), e => 1);
                model.Entity<Post>().HasOne<Author>().WithMany().HasForeignKey("EditorId");
                model.Entity<Post>().HasBackfill(e => EF.Property<Guid>(e, "Token"), e => Guid.NewGuid());
                model.Entity<Post>().Property<Guid>("Token").HasDefaultValueSql("newid()");
            })
        );
        await next.Database.MigrateAsync();
        await old.InsertAsync(new Post());

        Assert.That(
            await next.Set<Post>()
                .Where(e => EF.Property<int>(e, "EditorId") == 1)
                .Select(e => EF.Property<Guid>(e, "Token"))
                .Distinct()
                .CountAsync(),
            Is.EqualTo(3)
        );
    }

    [Test]
    public async Task A_backfill_that_breaks_a_rule_stops_the_start_and_its_correction_goes_on()
    {
        DbContext wrong = OpenModel(Blog.With(model => Blog.Slugs(model).HasBackfill(e => e.Slug, e => "same")));

        Assert.That(
            (await FailureOfAsync(() => wrong.Database.MigrateAsync())).Message,
            Does.StartWith("23505").And.Contain("backfill of Post.Slug")
        );
        Assert.That(await SlugsAsync(OpenModel(Slugged)), Is.EqualTo(["a-1", "b-2"]));
    }

    [Test]
    public async Task A_row_of_an_old_server_that_cannot_be_filled_is_logged_and_stops_no_other()
    {
        LinesLogger log = new();
        using Logs logs = new(log);
        DbContext next = OpenModel(Slugged, options => options.UseLoggerFactory(logs));
        await next.InsertAsync(new Post { Slug = "x-4" });

        await old.InsertAsync(new Post { Title = "X" }, new Post { Title = "Y" });

        Assert.That(await SlugsAsync(next), Is.EqualTo(["a-1", "b-2", "x-4", "", "y-5"]));
        Assert.That(log.Lines, Has.One.Match("backfill of Post.Slug.*IX_Post_Slug"));
    }

    [Test]
    public async Task A_release_without_the_line_keeps_the_values_and_drops_the_indexes_of_the_backfill()
    {
        await OpenModel(Slugged).Database.MigrateAsync();
        DbContext later = OpenModel(Blog.With(model => model.Entity<Post>().Property(one => one.Slug)));
        await later.Database.MigrateAsync();
        await old.Set<Post>().ExecuteUpdateAsync(set => set.SetProperty(one => one.Title, "new"));

        Assert.That(await SlugsAsync(later), Is.EqualTo(["a-1", "b-2"]));
        await Wait.UntilAsync(
            async () =>
            {
                await Test.AdvanceAsync(TimeSpan.FromMinutes(1));
                await SlugsAsync(later);
                return StoredIndex
                    .ReadAll(Store.Range(StoredIndex.Query(new MapKeys("db/Post").Records)))
                    .All(one => one.Name != "Slug_unfilled");
            },
            "the index is dropped"
        );
    }

    [Test]
    public async Task A_named_update_runs_once_and_belongs_to_one_query()
    {
        DbContext db = old;
        for (int start = 0; start < 2; start++)
        {
            // sample: efcore-named-update
            int changed = await db.Set<Post>()
                .Where(post => post.Title != "B")
                .ExecuteUpdateInStepsAsync("bonus-2027", set =>
                    set.SetProperty(post => post.Views, post => post.Views + 100)
                );
            // end

            Assert.That(changed, Is.EqualTo(1));
        }

        Assert.That(await db.Set<Post>().Select(one => one.Views).ToListAsync(), Is.EqualTo([100, 0]));
        string title = "A";
        await Assert.ThatAsync(
            () =>
                db.Set<Post>()
                    .Where(one => one.Title != title)
                    .ExecuteUpdateInStepsAsync("bonus-2027", set => set.SetProperty(one => one.Views, 1)),
            Throws.InvalidOperationException.With.Message.Contain("another filter")
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_named_update_goes_on_behind_its_last_step()
    {
        await old.InsertAsync([
            .. Enumerable.Range(3, 2498).Select(id => new Post { Views = id == 2200 ? int.MaxValue : 0 }),
        ]);

        Assert.That((await FailureOfAsync(RaiseAsync)).Message, Does.Contain("after 2,000 rows"));
        await old.Set<Post>()
            .Where(one => one.Id == 2200)
            .ExecuteUpdateAsync(set => set.SetProperty(one => one.Views, 0));

        Assert.That(await RaiseAsync(), Is.EqualTo(2500));
        Assert.That(await old.Set<Post>().CountAsync(one => one.Views == 1), Is.EqualTo(2500));

        Task<int> RaiseAsync() =>
            OpenModel(Test.StartProcess(), Blog.First)
                .Set<Post>()
                .ExecuteUpdateInStepsAsync("raise", set => set.SetProperty(one => one.Views, one => one.Views + 1));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_step_whose_response_is_lost_is_not_applied_twice()
    {
        await using Testing.LoomTestCluster cluster = new();
        await using DbContext east = BuiltDb.On(cluster["east"], Blog.First);
        await using DbContext west = BuiltDb.On(cluster["west"], Blog.First);
        await east.InsertAsync([.. Enumerable.Range(0, 1500).Select(_ => new Post())]);
        await west.Database.MigrateAsync();

        cluster.CutDuringNextWrite("east");
        Task<int> cut = RaiseAsync(east);
        await Wait.UntilAsync(
            () => cluster["west"].Range(new MapKeys("db/Post").Updates).TotalCount == 1,
            () => "no step was applied"
        );
        cluster.Heal();

        Assert.That(await Task.WhenAll(cut, RaiseAsync(west)), Is.All.EqualTo(1500));
        Assert.That(await west.Set<Post>().CountAsync(one => one.Views == 1), Is.EqualTo(1500));

        static Task<int> RaiseAsync(DbContext db) =>
            db.Set<Post>()
                .ExecuteUpdateInStepsAsync("raise", set => set.SetProperty(one => one.Views, one => one.Views + 1));
    }

    private static Task<List<string>> SlugsAsync(DbContext db) =>
        db.Set<Post>().OrderBy(one => one.Id).Select(one => one.Slug).ToListAsync();

    private sealed class Logs(LinesLogger log) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) => log;

        public void AddProvider(ILoggerProvider provider) { }

        public void Dispose() { }
    }

    private class Parents(DbContextOptions options) : DbContext(options)
    {
        protected virtual Expression<Func<Order, string>> Value => e => e.Customer!.Name;

        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            modelBuilder.Entity<Customer>().ToTable("Customers");
            modelBuilder
                .Entity<Order>()
                .ToTable("Orders")
                .Ignore(one => one.Lines)
                .HasBackfill(e => EF.Property<string>(e, "Buyer"), Value);
        }
    }

    private sealed class Subqueries(DbContextOptions options) : Parents(options)
    {
        protected override Expression<Func<Order, string>> Value =>
            e => Set<Customer>().Where(t => t.Id == e.CustomerId).Select(t => t.Name).First();
    }

    private sealed class BeforeQuery(Func<Task> act) : DbCommandInterceptor
    {
        public override async ValueTask<InterceptionResult<DbDataReader>> ReaderExecutingAsync(
            DbCommand command,
            CommandEventData eventData,
            InterceptionResult<DbDataReader> result,
            CancellationToken cancellationToken = default
        )
        {
            await act();
            return result;
        }
    }
}
