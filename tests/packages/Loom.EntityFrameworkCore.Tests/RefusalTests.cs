using System.Data.Common;
using System.Transactions;
using Loom.EntityFrameworkCore.Tests.Support;
using Loom.TestNodes;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Metadata.Builders;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>Goal: what Loom cannot honor is rejected with what to write instead, and is never ignored.</summary>
public sealed class RefusalTests : ShopTests
{
    private static readonly (string Advice, Action<EntityTypeBuilder<Product>> Configure)[] Models =
    [
        ("returns a LINQ query", entity => entity.ToView("v")),
        ("returns a LINQ query", entity => entity.ToSqlQuery("SELECT 1")),
        ("HasKey", entity => entity.HasNoKey()),
        ("Remove HasTrigger", entity => entity.ToTable(table => table.HasTrigger("t"))),
        ("Remove HasCheckConstraint", entity => entity.ToTable(table => table.HasCheckConstraint("c", "1 = 1"))),
        ("stored procedure", entity =>
            entity.DeleteUsingStoredProcedure(call => call.HasOriginalValueParameter(one => one.Id))
        ),
        ("Remove HasComputedColumnSql", entity => entity.Property(one => one.Stock).HasComputedColumnSql("1")),
        ("Use HasDefaultValue", entity => entity.Property(one => one.Stock).HasDefaultValueSql("random()")),
        ("Remove UseCollation", entity => entity.Property(one => one.Name).UseCollation("und-x-icu")),
        ("Remove HasColumnType", entity => entity.Property(one => one.Name).HasColumnType("citext")),
        ("needs a trigger", entity => entity.Property(one => one.Stock).ValueGeneratedOnAddOrUpdate()),
        ("several tables", entity =>
            entity.SplitToTable("Extra", part => part.Property(one => one.Stock)).HasIndex("Name", "Stock").IsUnique()
        ),
        ("row version", entity => entity.Property(one => one.Price).IsRowVersion()),
        ("column of its own", entity => entity.HasIndex(one => one.Tags).IsUnique()),
        ("bool column", entity => entity.HasIndex(one => one.Name).IsUnique().HasFilter("lower(\"Name\") = 'a'")),
    ];

    private static readonly (string Advice, Func<ShopDb, Task> Call)[] Calls =
    [
        ("in LINQ", db => db.Products.FromSqlRaw("SELECT * FROM Products").ToListAsync()),
        ("in LINQ", db => db.Products.FromSqlRaw("SELECT * FROM Products").Where(one => one.Id > 0).ToListAsync()),
        ("in LINQ", db => db.Database.SqlQuery<int>($"SELECT {1}").ToListAsync()),
        ("in LINQ", db => db.Database.ExecuteSqlAsync($"DELETE FROM Products WHERE Id = {1}")),
        ("Dapper", db => db.Database.GetDbConnection().CreateCommand().ExecuteScalarAsync()),
        ("ILike", db => db.Products.Where(one => EF.Functions.Collate(one.Name, "C") == "a").ToListAsync()),
        ("Delete the row", db => db.Products.ExecuteUpdateAsync(set => set.SetProperty(one => one.Id, 9))),
        ("model is the schema", db => db.Database.MigrateAsync("Initial")),
        ("model is the schema", db => Task.FromResult(db.Database.GenerateCreateScript())),
    ];

    [TestCaseSource(nameof(Models))]
    public async Task A_part_of_a_model_is_rejected_before_anything_is_stored(
        (string Advice, Action<EntityTypeBuilder<Product>> Configure) one
    )
    {
        DbContext db = OpenModel(model => one.Configure(model.Entity<Product>()));

        await Assert.ThatAsync(
            () => db.Database.MigrateAsync(),
            Throws.TypeOf<NotSupportedException>().With.Message.Contain(one.Advice)
        );
        Assert.That(Store.Range(KeyRange.All).TotalCount, Is.Zero);
    }

    [TestCaseSource(nameof(Calls))]
    public async Task A_call_is_rejected((string Advice, Func<ShopDb, Task> Call) one)
    {
        await SaveAsync(new Product());

        await Assert.ThatAsync(
            () => one.Call(Open()),
            Throws.TypeOf<NotSupportedException>().With.Message.Contain(one.Advice)
        );
    }

    [Test]
    public void One_error_names_each_part_of_a_model() =>
        Assert.That(
            () =>
                OpenModel(model =>
                    model.UseCollation("C").Entity<Product>().ToTable(table => table.HasTrigger("audit"))
                ).Model,
            Throws
                .TypeOf<NotSupportedException>()
                .With.Message.Contain("UseCollation")
                .And.Message.Contain("Product has the trigger audit")
        );

    [Test]
    public async Task A_model_can_keep_such_a_part_for_another_database()
    {
        await using SharedDb db = new(new DbContextOptionsBuilder().UseLoom(Store).Options);

        Assert.That(await db.Set<Product>().CountAsync(), Is.Zero);
    }

    [Test]
    public async Task A_write_in_a_TransactionScope_or_in_a_function_of_Loom_is_rejected()
    {
        ShopDb db = Open();
        db.Add(new Product());
        using (new TransactionScope(TransactionScopeAsyncFlowOption.Enabled))
        {
            await Assert.ThatAsync(
                () => db.SaveChangesAsync(),
                Throws.TypeOf<NotSupportedException>().With.Message.Contain("BeginTransactionAsync")
            );
        }

        await Assert.ThatAsync(
            () => Store.CommitAsync(_ => db.SaveChangesAsync()),
            Throws.InvalidOperationException.With.Message.Contain("SaveChangesAsync(t =>")
        );
        await Assert.ThatAsync(
            () => db.SaveChangesAsync(async t => await t.GetAsync<int>("n")),
            Throws.ArgumentException
        );
        Assert.That(await db.Products.CountAsync(), Is.Zero);
    }

    [TestCase("-- traced\n{0} /* id */", true)]
    [TestCase("{0}\nFOR UPDATE", false)]
    public async Task An_interceptor_may_add_only_comments(string format, bool isAllowed)
    {
        await using ShopDb db = new(
            new DbContextOptionsBuilder().UseLoom(Store).AddInterceptors(new Rewriter(format)).Options
        );

        Assert.That(() => db.Products.ToList(), isAllowed ? Throws.Nothing : Throws.TypeOf<NotSupportedException>());
    }

    [Test]
    public async Task A_client_and_a_connection_string_are_rejected()
    {
        await using TestNode node = await TestNode.StartAsync();
        await using LoomClient client = new(new LoomClientOptions { Endpoints = [new(node.Endpoint)] });

        Assert.That(
            () => ShopDb.On(client),
            Throws.ArgumentException.With.Message.Contain("AddLoom instead of AddLoomClient")
        );
        Assert.That(
            () => ShopDb.On(Store, name: "Host=db;Database=shop"),
            Throws.ArgumentException.With.Message.Contain("no connection string")
        );
    }

    private sealed class SharedDb(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            modelBuilder.Entity<Product>();
            if (!Database.IsLoom())
            {
                modelBuilder.UseCollation("C");
            }
        }
    }

    private sealed class Rewriter(string format) : DbCommandInterceptor
    {
        public override InterceptionResult<DbDataReader> ReaderExecuting(
            DbCommand command,
            CommandEventData eventData,
            InterceptionResult<DbDataReader> result
        )
        {
            command.CommandText = format.Replace("{0}", command.CommandText, StringComparison.Ordinal);
            return result;
        }
    }
}
