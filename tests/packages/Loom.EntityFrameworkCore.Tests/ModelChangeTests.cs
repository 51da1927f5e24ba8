using Loom.EntityFrameworkCore.Tests.Support;
using Loom.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata.Builders;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>Goal: a second release that moves or renames stored data stops, and the advice of its error works.</summary>
public sealed class ModelChangeTests : ShopTests
{
    private static readonly (string Advice, Action<ModelBuilder> Change)[] Moves =
    [
        ("ToTable(\"Pets\")", model => model.Entity<Pet>().ToTable("Animals")),
        ("without HasDefaultSchema", model => model.HasDefaultSchema("zoo")),
        ("keep the strategy", model => model.Entity<Pet>().UseTptMappingStrategy().Ignore(one => one.Home)),
        ("HasJsonPropertyName", model => Home(model).Property(one => one.City).HasJsonPropertyName("Town")),
        ("Home.Floor is stored as Int32", model => Home(model).Property(one => one.Floor).HasConversion<string>()),
        ("Marks[] is stored as Int32", model =>
            model.Entity<Pet>().PrimitiveCollection(one => one.Marks).ElementType().HasConversion<string>()
        ),
        ("HasDiscriminator().HasValue", model =>
            model.Entity<Pet>().HasDiscriminator<string>("Discriminator").HasValue<Dog>("Hound")
        ),
    ];

    private static readonly (string Advice, Action<ModelBuilder> Change)[] Splits =
    [
        ("Remove SplitToTable", model =>
            model.Entity<Product>().SplitToTable("Extra", part => part.Property(one => one.Stock))
        ),
        ("Loom moves no values", model =>
            model.Entity<Product>().SplitToTable("Extra", part => part.Property(one => one.Stock))
        ),
    ];

    public enum Mood
    {
        Calm,
        Wild,
    }

    [TestCaseSource(nameof(Moves))]
    public async Task A_rename_or_a_new_type_stops_the_release((string Advice, Action<ModelBuilder> Change) one)
    {
        await AddAsync(Zoo(_ => { }), new Dog { Home = new() { City = "Bern" } });

        Assert.That(
            (await FailureOfAsync(() => Zoo(one.Change).Set<Pet>().CountAsync())).Message,
            Does.Contain(one.Advice)
        );
        Assert.That((await Zoo(_ => { }).Set<Dog>().SingleAsync()).Home.City, Is.EqualTo("Bern"));
    }

    [TestCaseSource(nameof(Splits))]
    public async Task Columns_cannot_move_to_another_table((string Advice, Action<ModelBuilder> Change) one)
    {
        await AddAsync(OpenModel(model => model.Entity<Product>()), new Product());

        Assert.That(
            (await FailureOfAsync(() => OpenModel(one.Change).Database.MigrateAsync())).Message,
            Does.Contain(one.Advice)
        );
    }

    [Test]
    public async Task Columns_cannot_move_back_into_their_first_table()
    {
        await AddAsync(OpenModel(Splits[0].Change), new Product { Stock = 5 });

        Assert.That(
            (await FailureOfAsync(() => OpenModel(model => model.Entity<Product>()).Database.MigrateAsync())).Message,
            Does.Contain("loses the table Extra")
        );
    }

    [Test]
    public async Task A_model_can_declare_that_a_table_or_a_part_of_a_document_is_gone()
    {
        await AddAsync(Zoo(_ => { }), new Dog());

        DbContext otherTable = Zoo(model => model.HasRemovedTables("Pets").Entity<Pet>().ToTable("Animals"));
        DbContext otherPart = Zoo(model =>
        {
            model.Entity<Pet>().HasRemovedColumns("Home.City");
            Home(model).Property(one => one.City).HasJsonPropertyName("Town");
        });

        Assert.That(await otherTable.Set<Pet>().CountAsync(), Is.Zero);
        Assert.That(await otherPart.Set<Pet>().CountAsync(), Is.EqualTo(1));
    }

    [Test]
    public async Task Old_rows_are_of_the_declared_class_and_have_the_first_value_of_an_enum()
    {
        await AddAsync(
            OpenModel(model => model.Entity<Pet>().ToTable("Pets").Ignore(one => one.Home).Ignore(one => one.Mood)),
            new Pet()
        );

        Assert.That(
            (await FailureOfAsync(() => Zoo(_ => { }).Database.MigrateAsync())).Message,
            Does.Contain("HasDefaultValue")
        );
        DbContext next = Zoo(model =>
        {
            model.Entity<Pet>().Property(one => one.Mood).HasConversion<string>();
            model.Entity<Pet>().Property("Discriminator").HasDefaultValue("Dog");
        });

        Assert.That(await next.Set<Pet>().SingleAsync(one => one.Mood == Mood.Calm), Is.TypeOf<Dog>());
    }

    [Test]
    [Category(TestSupport.Tier.Slow)]
    public async Task A_column_becomes_required_whenever_no_row_lacks_it()
    {
        await AddAsync(OpenModel(model => model.Entity<Product>()), new Product());
        await FillAsync("a");
        LoomTestProcess strict = Test.StartProcess();
        await OpenModel(strict, model => model.Entity<Product>().Property<string>("Note").IsRequired())
            .Database.MigrateAsync();
        Assert.That(await StateOfAsync(() => FillAsync(null)), Is.EqualTo(LoomSqlStates.NotNullViolation));

        strict.Kill();
        await Test.AdvanceAsync(TimeSpan.FromSeconds(15));
        await FillAsync(null);

        Assert.That(
            (await FailureOfAsync(() => Noted(isRequired: true).Database.MigrateAsync())).Message,
            Does.Contain("Note is required")
        );

        DbContext Noted(bool isRequired) =>
            OpenModel(model => model.Entity<Product>().Property<string>("Note").IsRequired(isRequired));

        Task FillAsync(string? note) =>
            Noted(isRequired: false)
                .Set<Product>()
                .ExecuteUpdateAsync(set => set.SetProperty(one => EF.Property<string?>(one, "Note"), note));
    }

    [Test]
    public async Task A_new_required_foreign_key_can_refer_to_a_new_seed()
    {
        await AddAsync(OpenModel(model => model.Entity<Product>()), new Product());

        DbContext next = OpenModel(model =>
        {
            model.Entity<Account>().HasData(new Account { Id = "main" });
            model.Entity<Product>().Property<string>("AccountId").IsRequired().HasDefaultValue("main");
            model.Entity<Product>().HasOne<Account>().WithMany().HasForeignKey("AccountId");
        });

        Assert.That(
            await next.Set<Product>()
                .Join(
                    next.Set<Account>(),
                    one => EF.Property<string>(one, "AccountId"),
                    one => one.Id,
                    (_, account) => account.Id
                )
                .SingleAsync(),
            Is.EqualTo("main")
        );
    }

    [Test]
    public async Task A_new_seed_must_not_have_the_key_of_another_row()
    {
        await AddAsync(OpenModel(model => model.Entity<Product>()), new Product { Name = "mine" });

        Assert.That(
            (await FailureOfAsync(() => Seeded(1).Database.MigrateAsync())).Message,
            Does.Contain("a negative one")
        );
        Assert.That(await Seeded(-1).Set<Product>().CountAsync(), Is.EqualTo(2));

        DbContext Seeded(int id) => OpenModel(model => model.Entity<Product>().HasData(new Product { Id = id }));
    }

    [Test]
    public async Task A_seed_needs_a_constant_key_and_keeps_the_first_of_its_random_values()
    {
        DbContext randomKey = OpenModel(model =>
            model.Entity<Account>().HasData(new Account { Id = $"{Guid.NewGuid()}" })
        );
        Assert.That(
            (await FailureOfAsync(() => randomKey.Database.MigrateAsync())).Message,
            Does.Contain("constant key")
        );

        string first = await Start(1).Set<Product>().Select(one => one.Name).SingleAsync();

        Assert.That(await Start(1).Database.GetPendingMigrationsAsync(), Is.Empty);
        Assert.That(await Start(1).Set<Product>().Select(one => one.Name).SingleAsync(), Is.EqualTo(first));

        DbContext Start(int id) =>
            OpenModel(model => model.Entity<Product>().HasData(new Product { Id = id, Name = $"{Guid.NewGuid()}" }));
    }

    [Test]
    public async Task A_rejected_release_leaves_none_of_its_unique_indexes()
    {
        DbContext old = OpenModel(model => model.Entity<Product>());
        await AddAsync(old, new Product { Stock = 1 }, new Product { Stock = 2 });
        DbContext next = OpenModel(model =>
        {
            model.Entity<Product>().HasIndex(one => one.Name).IsUnique();
            model.Entity<Product>().HasIndex(one => one.Stock).IsUnique();
        });

        Assert.That(
            await StateOfAsync(() => next.Database.MigrateAsync()),
            Is.EqualTo(LoomSqlStates.InvalidTableDefinition)
        );
        await AddAsync(old, new Product { Stock = 1 });
    }

    [Test]
    public async Task Sequences_are_apart_by_schema_and_repeat_no_number_with_another_increment()
    {
        await AddAsync(Numbered(10), new Product(), new Product());
        DbContext next = Numbered(1);
        await AddAsync(next, new Product(), new Product());

        Assert.That(await next.Set<Product>().Select(one => one.Stock).ToListAsync(), Is.EqualTo([100, 110, 120, 121]));
        Assert.That(await next.Set<Product>().Select(one => one.Id).ToListAsync(), Is.EqualTo([500, 501, 502, 503]));

        DbContext Numbered(int increment) =>
            OpenModel(model =>
            {
                model.HasSequence<int>("no", "a").StartsAt(100).IncrementsBy(increment);
                model.HasSequence<int>("no", "b").StartsAt(500);
                model.Entity<Product>().Property(one => one.Stock).HasDefaultValueSql("nextval('a.no')");
                model.Entity<Product>().Property(one => one.Id).HasDefaultValueSql("NEXT VALUE FOR [b].[no]");
            });
    }

    [Test]
    public async Task Another_schema_needs_a_declaration_and_both_pieces_of_advice_work()
    {
        await AddAsync(InSchema("a", _ => { }), new Product());

        Assert.That(
            (await FailureOfAsync(() => InSchema("b", _ => { }).Database.MigrateAsync())).Message,
            Does.Contain("ToTable(\"Product\", \"a\")").And.Contain("HasUnrelatedTables(\"*\")")
        );
        Assert.That(
            await InSchema("b", model => model.Entity<Product>().ToTable("Product", "a")).Set<Product>().CountAsync(),
            Is.EqualTo(1)
        );
        Assert.That(await InSchema("b", model => model.HasUnrelatedTables("*")).Set<Product>().CountAsync(), Is.Zero);

        DbContext InSchema(string schema, Action<ModelBuilder> more) =>
            OpenModel(model =>
            {
                model.HasDefaultSchema(schema).Entity<Product>();
                more(model);
            });
    }

    [Test]
    public async Task A_table_that_is_renamed_together_with_its_context_needs_a_declaration()
    {
        await SaveAsync(new Product());

        Assert.That(
            (await FailureOfAsync(() => OpenModel(model => model.Entity<Product>()).Database.MigrateAsync())).Message,
            Does.Contain("ToTable(\"Products\")").And.Contain("HasUnrelatedTables(\"Products\")")
        );
        Assert.That(
            await OpenModel(model => model.HasUnrelatedTables("Products").Entity<Product>())
                .Set<Product>()
                .CountAsync(),
            Is.Zero
        );
    }

    [Test]
    public async Task A_property_inside_JSON_becomes_required_only_if_each_document_has_it()
    {
        DbContext old = Zoo(_ => { });
        await AddAsync(old, new Dog());

        Assert.That(
            (await FailureOfAsync(() => Strict().Database.MigrateAsync())).Message,
            Does.Contain("1 rows of Pets break the new rule that Home.City has a value")
        );
        await old.Set<Pet>().ExecuteUpdateInStepsAsync("cities", set => set.SetProperty(one => one.Home.City, "Bern"));
        await Strict().Database.MigrateAsync();
        Assert.That(await StateOfAsync(() => AddAsync(old, new Dog())), Is.EqualTo(LoomSqlStates.NotNullViolation));

        DbContext Strict() => Zoo(model => Home(model).Property(one => one.City).IsRequired());
    }

    [Test]
    public async Task A_removed_subclass_must_have_no_rows_unless_the_model_hides_them()
    {
        DbContext old = Zoo(model => model.Entity<Cat>());
        await AddAsync(old, new Dog(), new Cat());

        Assert.That(
            (await FailureOfAsync(() => Zoo(_ => { }).Database.MigrateAsync())).Message,
            Does.Contain("no row has Discriminator=Cat").And.Contain("IsComplete(false)")
        );
        Assert.That(
            await Zoo(model => model.Entity<Pet>().HasDiscriminator().IsComplete(false)).Set<Pet>().CountAsync(),
            Is.EqualTo(1)
        );
        await old.Set<Cat>().ExecuteDeleteAsync();
        Assert.That(await Zoo(_ => { }).Set<Pet>().ToListAsync(), Has.Count.EqualTo(1));
    }

    [Test]
    public async Task A_rollback_starts_beside_a_later_subclass_and_never_takes_its_rows_for_another_class()
    {
        await AddAsync(Zoo(_ => { }), new Dog());
        await AddAsync(Zoo(model => model.Entity<Cat>()), new Cat());

        DbContext old = Zoo(_ => { });

        Assert.That(await old.Set<Dog>().ToListAsync(), Has.Count.EqualTo(1));
        await Assert.ThatAsync(
            () => old.Set<Pet>().ToListAsync(),
            Throws.InvalidOperationException.With.Message.Contain("Cat")
        );
    }

    private static ComplexPropertyBuilder<Address> Home(ModelBuilder model) =>
        model.Entity<Pet>().ComplexProperty(one => one.Home);

    private static Task<int> AddAsync(DbContext db, params object[] entities)
    {
        db.AddRange(entities);
        return db.SaveChangesAsync();
    }

    private DbContext Zoo(Action<ModelBuilder> change) =>
        OpenModel(model =>
        {
            model.Entity<Pet>().ToTable("Pets");
            model.Entity<Dog>();
            Home(model).ToJson();
            change(model);
        });

    public class Pet
    {
        public int Id { get; set; }
        public Address Home { get; set; } = new();
        public List<int> Marks { get; set; } = [];
        public Mood Mood { get; set; }
    }

    public sealed class Dog : Pet;

    public sealed class Cat : Pet;

    public sealed class Address
    {
        public string? City { get; set; }
        public int Floor { get; set; }
    }
}
