using System.Text.Json;
using Loom.EntityFrameworkCore.Tests.Differential;
using Loom.Testing;
using Loom.TestSupport;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;
using ShopContext = Loom.EntityFrameworkCore.Tests.Support.ShopDb;

namespace Loom.EntityFrameworkCore.Tests.Copying;

/// <summary>Copies between a real PostgreSQL and Loom. It also runs the samples of ef-core-move.md.</summary>
[Category(Tier.Slow)]
public sealed class PostgresCopyTests
{
    private PostgresServer server = null!;

    [OneTimeSetUp]
    public void Start()
    {
        server = new();
        server.Start();
    }

    [OneTimeTearDown]
    public void Stop() => server?.Dispose();

    [Test]
    public async Task Each_kind_of_mapping_moves_into_Loom_and_back()
    {
        await using LoomTestStore test = new();
        await using Zoo first = new(NewDatabase().Options);
        await using Zoo loom = new(new DbContextOptionsBuilder().UseLoom(test.Store).Options);
        await using Zoo second = new(NewDatabase().Options);
        await first.FillAsync();
        await first.Database.ExecuteSqlAsync($"CREATE SCHEMA jobs; CREATE TABLE jobs.\"Keepers\" (id int)");
        await second.Database.EnsureCreatedAsync();

        LoomCopyResult inward = await first.CopyToAsync(loom);
        LoomCopyResult outward = await loom.CopyToAsync(second);

        string[] expected = await first.DumpAsync();
        Assert.That(await loom.DumpAsync(), Is.EqualTo(expected));
        Assert.That(await second.DumpAsync(), Is.EqualTo(expected));
        Assert.That(await VersionsAsync(loom), Is.EqualTo(await VersionsAsync(first)));
        Assert.That(inward.Warnings, Has.One.Items.And.All.StartsWith("The table jobs.Keepers was not copied"));
        Assert.That(outward.Warnings, Is.Empty);
        Assert.That((await loom.CopyToAsync(second)).Rows, Is.EqualTo(outward.Rows), "a finished copy can be repeated");

        // The source has deleted the keeper with the id 3.
        foreach (Zoo target in (Zoo[])[loom, second])
        {
            Zoo.Keeper keeper = NewKeeper(target);
            Zoo.Ticket ticket = (await target.AddAsync(new Zoo.Ticket())).Entity;
            await target.SaveChangesAsync();
            Assert.That((keeper.Id, ticket.Number, ticket.Rest), Is.EqualTo((4, 110, -3)));
            Assert.That(ticket.Id, Is.GreaterThan(2));
        }

        static Task<List<uint>> VersionsAsync(Zoo zoo) =>
            zoo
                .Keepers.IgnoreQueryFilters()
                .OrderBy(one => one.Id)
                .Select(one => EF.Property<uint>(one, "Version"))
                .ToListAsync();
    }

    [Test]
    public async Task Types_that_only_PostgreSQL_has_move_into_Loom_and_back_after_a_cancellation()
    {
        await using LoomTestStore test = new();
        await using Catalog first = Catalog.OnPostgres(NewConnection());
        await using Catalog loom = new(new DbContextOptionsBuilder().UseLoom(test.Store).Options);
        await using Catalog second = Catalog.OnPostgres(NewConnection());
        await first.Database.EnsureCreatedAsync();
        await second.Database.EnsureCreatedAsync();
        using JsonDocument extra = JsonDocument.Parse("""{"b": [1.5], "a": null}""");
        first.AddRange(Enumerable.Range(0, 1100).Select(NewItem));
        await first.SaveChangesAsync();

        LoomCopyResult inward = await first.CopyToAsync(loom);
        using CancellationTokenSource stop = new();
        Assert.That(
            () => loom.CopyToAsync(second, new AtEachStep(_ => stop.Cancel()), stop.Token),
            Throws.InstanceOf<OperationCanceledException>()
        );
        Assert.That(await second.Items.CountAsync(), Is.EqualTo(1000));
        LoomCopyResult outward = await loom.CopyToAsync(second);

        string[] expected = await DumpAsync(first);
        Assert.That(await DumpAsync(loom), Is.EqualTo(expected));
        Assert.That(await DumpAsync(second), Is.EqualTo(expected));
        Assert.That(
            inward.Warnings.Concat(outward.Warnings).Select(warning => warning.Split(',')[0]),
            Is.EquivalentTo([
                "The table store.Event was not copied",
                "The column store.Items.Search was not copied",
                "The column Items.Twice was not copied",
            ])
        );

        Catalog.Item NewItem(int number) =>
            new()
            {
                Tenant = number % 2,
                Code = new($"c{number}"),
                Replaces = number < 2 ? null : new($"c{number - 2}"),
                Country = "no",
                Color = Catalog.Color.DarkBlue,
                Colors = [Catalog.Color.DarkBlue, Catalog.Color.Red],
                Sizes = [1, null],
                Serial = ulong.MaxValue,
                Grade = 'A',
                Weight = 0.1f,
                Day = new(2026, 1, 2),
                Local = new(2026, 1, 2, 3, 4, 5, 678),
                Extra = extra,
                Box = number == 0 ? null : new() { Color = Catalog.Color.DarkBlue },
            };

        static async Task<string[]> DumpAsync(Catalog catalog) =>
            [
                .. (await catalog.Items.AsNoTracking().ToListAsync())
                    .Select(item => JsonSerializer.Serialize(item))
                    .Order(StringComparer.Ordinal),
            ];
    }

    [Test]
    public async Task Each_value_that_PostgreSQL_cannot_store_exactly_is_counted()
    {
        await using LoomTestStore test = new();
        await using Zoo loom = new(new DbContextOptionsBuilder().UseLoom(test.Store).Options);
        await using Zoo postgres = new(NewDatabase().Options);
        await postgres.Database.EnsureCreatedAsync();
        DateTime fine = new DateTime(2026, 1, 1).AddTicks(19);
        Zoo.Keeper keeper = NewKeeper(loom);
        (keeper.HiredAt, keeper.Dates, keeper.Favorite.At) = (fine, [fine], fine);
        keeper.SeenAt = new(2026, 1, 1, 2, 0, 0, TimeSpan.FromHours(2));
        keeper.Settings = """{ "b":1e2,"a":"\u00e9" }""";
        NewKeeper(loom).HiredAt = DateTime.MaxValue;
        await loom.SaveChangesAsync();

        LoomCopyResult result = await loom.CopyToAsync(postgres);

        Assert.That(
            result.Warnings.Select(warning => warning.Split(" of its rows")[0]),
            Is.EquivalentTo(
                ((string[])["HiredAt", "Dates", "Favorite", "SeenAt"]).Select(name =>
                    $"The column Keepers.{name} has lost digits or an offset in 1"
                )
            )
        );
        Zoo.Keeper copied = await postgres.Keepers.SingleAsync(one => one.Id == keeper.Id);
        Assert.That(
            (DateTime[])[copied.HiredAt, copied.Dates[0], copied.Favorite.At],
            Is.All.EqualTo(fine.AddTicks(-9))
        );
        Assert.That(copied.SeenAt, Is.EqualTo(keeper.SeenAt));
    }

    [Test]
    public async Task Rows_that_a_policy_hides_are_not_left_behind_in_silence()
    {
        await using LoomTestStore test = new();
        await using Notes source = new(NewDatabase());
        await using Notes target = Notes.OnLoom(test.Store);
        await source.Database.EnsureCreatedAsync();
        await source.Database.OpenConnectionAsync();
        await source.Database.ExecuteSqlAsync(
            $"""
            ALTER TABLE "All" ENABLE ROW LEVEL SECURITY; CREATE ROLE tenant; GRANT SELECT ON "All" TO tenant; SET ROLE tenant
            """
        );

        Assert.That(await CopyTests.FailureOfAsync(source.CopyToAsync(target)), Does.Contain("BYPASSRLS"));
    }

    [Test]
    public async Task A_shop_moves_as_the_guide_says()
    {
        await using LoomTestStore test = new();
        LoomStore store = test.Store;
        string connection = NewConnection();
        await using (ShopContext old = new(new DbContextOptionsBuilder<ShopContext>().UseNpgsql(connection).Options))
        {
            await old.Database.EnsureCreatedAsync();
            old.Add(new Support.Customer { Name = "Ann" });
            await old.SaveChangesAsync();
        }

        // sample: efcore-copy
        await using ShopContext source = new(new DbContextOptionsBuilder<ShopContext>().UseNpgsql(connection).Options);
        await using ShopContext target = new(new DbContextOptionsBuilder<ShopContext>().UseLoom(store).Options);
        LoomCopyResult result = await source.CopyToAsync(target, new Progress<LoomCopyProgress>(Console.WriteLine));
        foreach (string warning in result.Warnings)
        {
            Console.WriteLine(warning);
        }
        // end

        ShopContext loom = target;
        await using ShopContext postgres = new(
            new DbContextOptionsBuilder<ShopContext>().UseNpgsql(NewConnection()).Options
        );

        // sample: efcore-copy-back
        await postgres.Database.EnsureCreatedAsync(); // or MigrateAsync(), if you have kept the migrations
        await loom.CopyToAsync(postgres);
        // end

        Assert.That((await postgres.Customers.SingleAsync()).Name, Is.EqualTo("Ann"));
    }

    private static Zoo.Keeper NewKeeper(Zoo zoo) =>
        zoo.Add(
            new Zoo.Keeper
            {
                Team = new(),
                HiredAt = DateTime.UnixEpoch,
                Favorite = new() { At = DateTime.UnixEpoch },
            }
        ).Entity;

    private string NewConnection() => $"{server.ConnectionString};Pooling=false;Database=d{Guid.NewGuid():N}";

    private DbContextOptionsBuilder NewDatabase() => new DbContextOptionsBuilder().UseNpgsql(NewConnection());
}
