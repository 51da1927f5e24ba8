using Loom.Core.Model;
using Loom.EntityFrameworkCore.Tests.Support;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata.Builders;
using Microsoft.EntityFrameworkCore.Migrations;
using NUnit.Framework;
using Bag = System.Collections.Generic.Dictionary<string, object?>;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>Goal: a changed model reads the stored rows correctly, or stops with the line that fixes it.</summary>
public sealed class SchemaTests : ShopTests
{
    private static readonly (string Advice, Action<EntityTypeBuilder> Change)[] Misfits =
    [
        ("HasColumnName(\"Title\")", note => note.Property<string>("Heading")),
        ("gains Rank. If its values move", note => note.Property<int>("Rank")),
        ("is stored as String", note => note.Property<int?>("Title")),
        ("1 rows of Notes break the new rule that Title is required", note =>
            note.Property<string>("Title").IsRequired()
        ),
        ("2 rows of Notes break the new rule that Title has a length", note =>
            note.Property<string>("Title").HasMaxLength(2)
        ),
        ("1 rows of Notes repeat the value", note => Titled(note).HasIndex("Title").IsUnique()),
        ("3 rows of Notes break the new rule that ParentId refers", note =>
            Titled(note).HasOne("Notes", null).WithMany().HasForeignKey("ParentId").IsRequired()
        ),
        ("generated value", note => Titled(note).Property<DateTime>("At").HasDefaultValueSql("now()")),
        ("stored under the key (Id)", note => Titled(note).HasKey("Id", "Title")),
    ];

    [SetUp]
    public async Task AddNotesAsync()
    {
        DbContext db = Release(note => Titled(note));
        Notes(db)
            .AddRange(new Bag { ["Title"] = "same" }, new Bag { ["Title"] = "same" }, new Bag { ["Title"] = null });
        await db.SaveChangesAsync();
    }

    [TestCaseSource(nameof(Misfits))]
    public async Task A_model_that_would_misread_the_rows_stops_and_the_old_one_goes_on(
        (string Advice, Action<EntityTypeBuilder> Change) one
    )
    {
        LoomDbException error = await FailureOfAsync(() => Notes(Release(one.Change)).CountAsync());

        Assert.That(error.Message, Does.StartWith(LoomSqlStates.InvalidTableDefinition).And.Contain(one.Advice));
        DbContext old = Release(note => Titled(note));
        Notes(old).Add(new Bag { ["Title"] = "same" });
        Assert.That(await old.SaveChangesAsync(), Is.EqualTo(1));
    }

    [Test]
    public async Task A_table_whose_shape_was_dropped_gets_it_back_with_its_rows()
    {
        DbContext db = Release(note => Titled(note));
        MapKeys map = new("db/Notes");
        KeyValue shape = Store.Range(StoredShape.Query(map.Records)).KeyValues[0];
        await Store.TransactAsync(StoredShape.Replace(map, shape.Value, default));

        await db.Database.MigrateAsync();

        Assert.That(await Notes(db).ExecuteDeleteAsync(), Is.EqualTo(3));
        Assert.That(Store.Range(StoredShape.Query(map.Records)).KeyValues, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task The_advice_for_a_renamed_and_for_a_removed_column_works()
    {
        DbContext renamed = Release(note => note.Property<string>("Heading").HasColumnName("Title"));
        DbContext replaced = Release(note => note.HasRemovedColumns("Title").Property<string>("Heading"));

        Assert.That(await Notes(renamed).CountAsync(one => (string?)one["Heading"] == "same"), Is.EqualTo(2));
        Assert.That(await Notes(replaced).CountAsync(one => one["Heading"] == null), Is.EqualTo(3));
    }

    [Test]
    public async Task The_advice_for_another_key_works()
    {
        DbContext next = OpenModel(model =>
        {
            Titled(model.SharedTypeEntity<Bag>("Former").ToTable("Notes")).Property<int>("Id");
            Titled(model.SharedTypeEntity<Bag>("Notes").ToTable("Notes2")).Property<Guid>("Id");
        });

        Notes(next)
            .AddRange(await next.Set<Bag>("Former").Select(one => new Bag { { "Title", one["Title"] } }).ToListAsync());

        Assert.That(await next.SaveChangesAsync(), Is.EqualTo(3));
    }

    [Test]
    public async Task Old_rows_read_a_new_column_as_its_default_and_an_old_release_keeps_its_values()
    {
        DbContext next = Release(note =>
        {
            Titled(note).Property<int>("Stars").HasDefaultValue(3);
            note.HasIndex("Stars");
        });
        await Notes(next)
            .Where(one => (int)one["Id"]! == 1)
            .ExecuteUpdateAsync(set => set.SetProperty(one => (int)one["Stars"]!, 5));

        await Notes(Release(note => Titled(note)))
            .ExecuteUpdateAsync(set => set.SetProperty(one => (string?)one["Title"], "new"));

        Assert.That(await Notes(next).Select(one => (int)one["Stars"]!).ToListAsync(), Is.EqualTo([5, 3, 3]));
        Assert.That(await Notes(next).CountAsync(one => (int)one["Stars"]! == 3), Is.EqualTo(2));
        DbContext otherDefault = Release(note => Titled(note).Property<int>("Stars").HasDefaultValue(4));
        Assert.That(await Notes(otherDefault).SumAsync(one => (int)one["Stars"]!), Is.EqualTo(11));
    }

    [Test]
    public async Task A_later_column_keeps_its_values_when_it_becomes_optional_and_needs_a_backfill_to_become_required()
    {
        await Release(note => Sized<int, int?>(note)).Database.MigrateAsync();

        DbContext optional = Release(note => Sized<int?, int?>(note));
        Assert.That(await Notes(optional).CountAsync(one => (int?)one["Width"] == 0), Is.EqualTo(3));
        Assert.That(
            (await FailureOfAsync(() => Release(note => Sized<int?, int>(note)).Database.MigrateAsync())).Message,
            Does.Contain("3 rows of Notes").And.Contain("HasBackfill(e => EF.Property<Int32>(e, \"Height\")")
        );
        DbContext advised = OpenModel(model =>
        {
            EntityTypeBuilder<Bag> note = model.SharedTypeEntity<Bag>("Notes");
            note.Property<int>("Id");
            Sized<int?, int>(note);
            note.HasBackfill(e => EF.Property<int>(e, "Height"), e => 2);
        });
        Assert.That(await Notes(advised).SumAsync(one => (int)one["Height"]!), Is.EqualTo(6));

        static void Sized<TWidth, THeight>(EntityTypeBuilder note)
        {
            Titled(note).Property<TWidth>("Width");
            note.Property<THeight>("Height");
        }
    }

    [Test]
    public async Task The_advice_for_a_smaller_integer_works()
    {
        await Release(note => Titled(note).Property<long>("Size").HasDefaultValue(7L)).Database.MigrateAsync();

        Assert.That(
            (
                await FailureOfAsync(() => Release(note => Titled(note).Property<int>("Size")).Database.MigrateAsync())
            ).Message,
            Does.Contain("HasConversion<Int64>()")
        );
        DbContext advised = Release(note => Titled(note).Property<int>("Size").HasConversion<long>());
        Assert.That(await Notes(advised).Select(one => (int)one["Size"]!).ToListAsync(), Is.EqualTo([7, 7, 7]));
    }

    [Test]
    public async Task Migrate_brings_new_and_changed_seeds_and_keeps_what_the_application_has_done()
    {
        DbContext first = Seeded(
            new Product { Id = 1, Name = "a" },
            new Product { Id = 2, Name = "b" },
            new Product { Id = 3, Name = "c" }
        );
        await first
            .Set<Product>()
            .Where(one => one.Id == 2)
            .ExecuteUpdateAsync(set => set.SetProperty(one => one.Name, "mine"));
        await first.Set<Product>().Where(one => one.Id == 3).ExecuteDeleteAsync();
        DbContext second = Seeded(
            new Product { Id = 1, Name = "A" },
            new Product { Id = 2, Name = "B" },
            new Product { Id = 3, Name = "c" },
            new Product { Id = 4, Name = "D" }
        );

        Assert.That(await second.Database.GetPendingMigrationsAsync(), Is.Not.Empty);
        await second.Database.MigrateAsync();
        await second.Database.MigrateAsync();

        Assert.That(await second.Set<Product>().Select(one => one.Name).ToListAsync(), Is.EqualTo(["A", "mine", "D"]));
        Assert.That(await second.Database.GetPendingMigrationsAsync(), Is.Empty);

        DbContext Seeded(params Product[] seeds) =>
            OpenModel(model => model.HasRemovedTables("Notes").Entity<Product>().HasData(seeds));
    }

    [Test]
    public async Task Of_servers_that_start_together_one_creates_the_tables_and_one_seeds_them()
    {
        bool[] created = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => Task.Run(StartAsync)));

        Assert.That(created.Count(one => one), Is.EqualTo(1));
        Assert.That(await Open().Products.CountAsync(), Is.EqualTo(1));

        async Task<bool> StartAsync()
        {
            await using ShopDb db = new(
                new DbContextOptionsBuilder().UseLoom(Test.StartProcess().Store).UseAsyncSeeding(SeedAsync).Options
            );
            return await db.Database.EnsureCreatedAsync();
        }

        static async Task SeedAsync(DbContext db, bool isNew, CancellationToken token)
        {
            if (!await db.Set<Product>().AnyAsync(token))
            {
                db.Add(new Product());
                await db.SaveChangesAsync(token);
            }
        }
    }

    [Test]
    public async Task A_unique_index_that_left_the_model_holds_until_it_is_dropped_and_returns_for_a_model_that_has_it()
    {
        DbContext strict = Release(note => Coded(note).HasIndex("Code").IsUnique());
        Notes(strict).Add(new Bag { ["Code"] = "a" });
        await strict.SaveChangesAsync();
        await DropIndexAsync();
        Notes(strict).Add(new Bag { ["Code"] = "b" });
        await strict.SaveChangesAsync();

        DbContext loose = Release(note => Coded(note));
        Notes(loose).Add(new Bag { ["Code"] = "a" });
        Assert.That((await FailureOfAsync(() => loose.SaveChangesAsync())).Message, Does.Contain("map drop-index"));
        await DropIndexAsync();
        Assert.That(await loose.SaveChangesAsync(), Is.EqualTo(1));

        static EntityTypeBuilder Coded(EntityTypeBuilder note)
        {
            Titled(note).Property<string>("Code");
            return note;
        }

        // This is the transaction that `loom map drop-index` sends.
        async Task DropIndexAsync()
        {
            MapKeys map = new("db/Notes");
            StoredIndex index = StoredIndex.ReadAll(await Store.RangeAsync(StoredIndex.Query(map.Records))).Single();
            await Store.TransactAsync(new([], [IndexOperation.Of(IndexAction.Drop, map, index.Id)], []));
        }
    }

    /// <summary><c>dotnet ef migrations list</c> prints each migration by this name.</summary>
    [Test]
    public void The_model_is_listed_as_a_migration_that_the_tools_can_name()
    {
        ShopDb db = Open();
        IMigrationsIdGenerator ids = db.GetService<IMigrationsIdGenerator>();

        Assert.That(db.Database.GetMigrations().Select(ids.GetName), Is.EqualTo(["Model"]));
    }

    [Test]
    public async Task A_sequence_numbers_rows_from_its_start()
    {
        DbContext db = OpenModel(model =>
        {
            model.HasRemovedTables("Notes").HasSequence<int>("numbers").StartsAt(1000).IncrementsBy(5);
            model.Entity<Product>().Property(one => one.Stock).HasDefaultValueSql("nextval('\"numbers\"')");
        });
        db.AddRange(new Product(), new Product());

        await db.SaveChangesAsync();

        Assert.That(await db.Set<Product>().Select(one => one.Stock).ToListAsync(), Is.EqualTo([1000, 1005]));
    }

    [Test]
    public async Task The_map_of_a_LoomMap_is_never_taken_for_a_table()
    {
        await Store.Map<int, string>("db/Products").PutAsync(1, "mine");

        Assert.That(
            (await FailureOfAsync(() => Open().Products.CountAsync())).Message,
            Does.Contain("belongs to a LoomMap")
        );
        await Open().Database.EnsureDeletedAsync();
        Assert.That(await Store.Map<int, string>("db/Products").GetAsync(1), Is.EqualTo("mine"));
    }

    private static EntityTypeBuilder Titled(EntityTypeBuilder note)
    {
        note.Property<string>("Title");
        return note;
    }

    private static DbSet<Bag> Notes(DbContext db) => db.Set<Bag>("Notes");

    private DbContext Release(Action<EntityTypeBuilder> configure) =>
        OpenModel(model =>
        {
            EntityTypeBuilder note = model.SharedTypeEntity<Bag>("Notes");
            note.Property<int>("Id");
            configure(note);
        });
}
