using Loom.Core.Model;
using Loom.EntityFrameworkCore.Tests.Support;
using Loom.Testing;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Releases;

/// <summary>Goal: an old server never breaks a rule of a new one that runs, and is free of it after a rollback.</summary>
public sealed class OldServerTests : ShopTests
{
    private static readonly (string State, Action<ModelBuilder> Rule, Func<DbContext, Task> Breach)[] Rules =
    [
        (
            "23502",
            model => model.Entity<Author>().Property(one => one.Name).IsRequired(),
            db => db.InsertAsync(new Author())
        ),
        (
            "22001",
            model => model.Entity<Post>().Property(one => one.Title).HasMaxLength(3),
            db => db.InsertAsync(new Post { Title = "long" })
        ),
        ("23503", Blog.Authors, db => db.InsertAsync(new Post { AuthorId = 99 })),
        ("23503", Blog.Authors, db => db.Set<Author>().ExecuteDeleteAsync()),
        (
            "23505",
            model => model.Entity<Post>().HasIndex(one => one.Title).IsUnique(),
            db => db.InsertAsync(new Post { Title = "A" })
        ),
    ];

    private DbContext old;

    [SetUp]
    public async Task AddPostsAsync()
    {
        old = OpenModel(Blog.First);
        await old.InsertAsync(new Author { Name = "Ann" }, new Post { Title = "A", AuthorId = 1 });
    }

    [TestCaseSource(nameof(Rules))]
    public async Task An_added_rule_binds_old_servers_until_its_last_server_has_stopped(
        (string State, Action<ModelBuilder> Rule, Func<DbContext, Task> Breach) one
    )
    {
        LoomTestProcess next = Test.StartProcess();
        await OpenModel(next, Blog.With(one.Rule)).Database.MigrateAsync();
        DbContext restarted = OpenModel(Test.StartProcess(), Blog.First);

        Assert.That(await StateOfAsync(() => one.Breach(old)), Is.EqualTo(one.State));
        await restarted.Database.MigrateAsync();
        await Test.AdvanceAsync(TimeSpan.FromSeconds(90));
        Assert.That(await StateOfAsync(() => one.Breach(restarted)), Is.EqualTo(one.State));

        next.Kill();
        await Test.AdvanceAsync(TimeSpan.FromSeconds(90));
        await one.Breach(restarted);

        Assert.That(
            await StateOfAsync(() => OpenModel(Blog.With(one.Rule)).Database.MigrateAsync()),
            Is.EqualTo(LoomSqlStates.InvalidTableDefinition)
        );
    }

    [Test]
    public async Task A_transaction_that_began_before_a_rule_cannot_commit_a_breach()
    {
        await old.Database.BeginTransactionAsync();
        await old.InsertAsync(new Post { AuthorId = 99 });

        await OpenModel(Test.StartProcess(), Blog.With(Blog.Authors)).Database.MigrateAsync();

        Assert.That(
            await StateOfAsync(() => old.Database.CommitTransactionAsync()),
            Is.EqualTo(LoomSqlStates.ForeignKeyViolation)
        );
    }

    [Test]
    public async Task A_server_claims_its_rules_again_after_a_long_pause()
    {
        LoomTestProcess next = Test.StartProcess();
        await OpenModel(next, Blog.With(Blog.Authors)).Database.MigrateAsync();
        next.Pause();
        await Test.AdvanceAsync(TimeSpan.FromSeconds(30));
        Assert.That(Claims(), Is.Zero);

        await next.ResumeAsync();

        await TestSupport.Wait.UntilAsync(() => Claims() == 1, () => "no claim");
        Assert.That(
            await StateOfAsync(() => old.InsertAsync(new Post { AuthorId = 99 })),
            Is.EqualTo(LoomSqlStates.ForeignKeyViolation)
        );

        long Claims() => Store.Range(KeyRange.Prefix("loom/rules/")).TotalCount;
    }

    [Test]
    public async Task An_old_server_cascades_into_tables_and_columns_that_it_lacks([Values] bool inTransaction)
    {
        DbContext next = OpenModel(
            Blog.With(model =>
            {
                Blog.Comments(model);
                model.Entity<Author>().Property<int?>("PinnedId");
                model
                    .Entity<Author>()
                    .HasOne<Comment>()
                    .WithMany()
                    .HasForeignKey("PinnedId")
                    .OnDelete(DeleteBehavior.SetNull);
            })
        );
        await next.InsertAsync(new Comment { PostId = 1 });
        await next.Set<Author>()
            .ExecuteUpdateAsync(set => set.SetProperty(one => EF.Property<int?>(one, "PinnedId"), 1));

        await (inTransaction ? old.Database.BeginTransactionAsync() : Task.CompletedTask);
        await old.Set<Post>().ExecuteDeleteAsync();
        await (inTransaction ? old.Database.CommitTransactionAsync() : Task.CompletedTask);

        Assert.That(await next.Set<Comment>().CountAsync(), Is.Zero);
        Assert.That(
            await next.Set<Author>()
                .Select(one => new { one.Name, Pinned = EF.Property<int?>(one, "PinnedId") })
                .SingleAsync(),
            Is.EqualTo(new { Name = (string?)"Ann", Pinned = (int?)null })
        );
    }

    [Test]
    public async Task The_foreign_key_of_a_table_that_a_model_lacks_holds_until_that_is_declared_removed()
    {
        await OpenModel(Blog.With(model => Blog.Comments(model, DeleteBehavior.Restrict)))
            .InsertAsync(new Comment { PostId = 1 });

        Assert.That(
            (await FailureOfAsync(() => old.Set<Post>().ExecuteDeleteAsync())).Message,
            Does.StartWith("23503").And.Contain("HasRemovedTables(\"Comment\")")
        );
        Assert.That(
            await OpenModel(Blog.With(model => model.HasRemovedTables("Comment"))).Set<Post>().ExecuteDeleteAsync(),
            Is.EqualTo(1)
        );
    }

    [Test]
    public async Task A_release_can_remove_a_foreign_key_or_its_required_column([Values] bool keepsColumn)
    {
        await OpenModel(Blog.With(model => Blog.Comments(model))).InsertAsync(new Comment { PostId = 1 });
        DbContext next = OpenModel(Blog.With(model => model.Entity<Comment>()));
        if (!keepsColumn)
        {
            DbContext bare = OpenModel(Blog.With(model => model.Entity<Comment>().Ignore(one => one.PostId)));
            Assert.That(
                (await FailureOfAsync(() => bare.InsertAsync(new Comment()))).Message,
                Does.Contain("HasRemovedColumns(\"PostId\")")
            );
            next = OpenModel(
                Blog.With(model => model.Entity<Comment>().Ignore(one => one.PostId).HasRemovedColumns("PostId"))
            );
        }

        await next.InsertAsync(new Comment { PostId = 99 });
        await next.Set<Post>().ExecuteDeleteAsync();

        Assert.That(await next.Set<Comment>().CountAsync(), Is.EqualTo(2));
    }

    [Test]
    public async Task Each_release_reads_the_default_of_a_required_column_that_the_other_lacks()
    {
        DbContext next = OpenModel(
            Blog.With(model =>
                model
                    .Entity<Post>()
                    .Ignore(one => one.Title)
                    .HasRemovedColumns("Title")
                    .Property<string>("Slug")
                    .HasDefaultValue("none")
            )
        );
        await next.InsertAsync(new Post { Slug = "mine" });
        await old.InsertAsync(new Post { Title = "C" });

        Assert.That(await old.Set<Post>().Select(one => one.Title).ToListAsync(), Is.EqualTo(["A", "", "C"]));
        Assert.That(await next.Set<Post>().Select(one => one.Slug).ToListAsync(), Is.EqualTo(["none", "mine", "none"]));
    }

    [Test]
    public async Task A_wider_column_needs_only_a_deployment_and_a_rollback_starts()
    {
        DbContext first = Wide<int, float>(3, isRequired: true);
        await first.InsertAsync(new Post());
        await Wide<int, float>(3, isRequired: true)
            .Set<Post>()
            .ExecuteUpdateAsync(set =>
                set.SetProperty(one => EF.Property<int>(one, "Count"), 7)
                    .SetProperty(one => EF.Property<float>(one, "Ratio"), 0.5f)
            );
        Assert.That(
            await Wide<long, double>(9, isRequired: true)
                .Set<Post>()
                .SumAsync(one => EF.Property<long>(one, "Count") * EF.Property<double>(one, "Ratio")),
            Is.EqualTo(7)
        );

        DbContext widest = Wide<decimal, double>(9, isRequired: true);
        await widest
            .Set<Post>()
            .ExecuteUpdateAsync(set => set.SetProperty(one => EF.Property<string>(one, "Code"), "longer"));

        Assert.That(await widest.Set<Post>().SumAsync(one => EF.Property<decimal>(one, "Count")), Is.EqualTo(14));
        Assert.That(
            await Wide<int, float>(3, isRequired: true)
                .Set<Post>()
                .Select(one => EF.Property<string>(one, "Code"))
                .ToListAsync(),
            Is.All.EqualTo("longer")
        );
        await widest
            .Set<Post>()
            .ExecuteUpdateAsync(set => set.SetProperty(one => EF.Property<decimal>(one, "Count"), 2.5m));
        await FailureOfAsync(() =>
            Wide<int, float>(3, isRequired: true)
                .Set<Post>()
                .Select(one => EF.Property<int>(one, "Count"))
                .ToListAsync()
        );
        Assert.That(
            await Wide<decimal, double>(9, isRequired: false)
                .Set<Post>()
                .ExecuteUpdateAsync(set => set.SetProperty(one => EF.Property<string?>(one, "Code"), (string?)null)),
            Is.EqualTo(2)
        );

        await Assert.ThatAsync(
            () => first.Set<Post>().Select(one => EF.Property<string>(one, "Code")).ToListAsync(),
            Throws.Exception
        );

        DbContext Wide<TCount, TRatio>(int length, bool isRequired) =>
            OpenModel(
                Blog.With(model =>
                {
                    model.Entity<Post>().Property<TCount>("Count");
                    model.Entity<Post>().Property<TRatio>("Ratio");
                    model
                        .Entity<Post>()
                        .Property<string>("Code")
                        .HasMaxLength(length)
                        .IsRequired(isRequired)
                        .HasDefaultValue("");
                })
            );
    }

    [Test]
    public async Task A_rejected_release_writes_nothing_also_for_its_other_tables()
    {
        await old.InsertAsync(new Post { Title = "A" });
        string[] before = Stored();
        DbContext next = OpenModel(
            Blog.With(model =>
            {
                Blog.Comments(model);
                Blog.Authors(model);
                Blog.Slugs(model).HasIndex(one => one.Title).IsUnique();
                model.Entity<Author>().HasIndex(one => one.Name);
            })
        );

        Assert.That((await FailureOfAsync(() => next.Database.MigrateAsync())).Message, Does.Contain("IX_Post_Title"));
        Assert.That(Stored(), Is.EqualTo(before));

        string[] Stored() =>
            [
                $"{Store.Range(KeyRange.All).Revision}",
                .. Store
                    .Range(StoredShape.Query(KeyRange.Prefix("db/")))
                    .KeyValues.Select(one => Convert.ToHexString(one.Value.Span)),
                .. StoredIndex.ReadAll(Store.Range(StoredIndex.Query(KeyRange.Prefix("db/")))).Select(one => one.Id),
            ];
    }
}
