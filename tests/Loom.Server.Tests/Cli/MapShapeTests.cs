using System.Text;
using System.Text.Json.Serialization;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.Testing;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: the shape of a map reaches people, tests and other maps, and is never dropped by accident.</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class MapShapeTests : WithMaps
{
    private string file = null!;

    [SetUp]
    public void CreateFile() => file = Path.GetTempFileName();

    [TearDown]
    public void DeleteFile() => File.Delete(file);

    [Test]
    public async Task The_text_names_each_member_and_escapes_control_characters()
    {
        Assert.That((await MapAsync("shapes")).Code, Is.EqualTo(3));
        await Map<Account>("a").PutAsync(1, new(100));
        await Map<Tabbed>("a/b").PutAsync(1, new(1));

        Assert.That(
            await OutputAsync("shapes", "a"),
            Does.Contain("a\tversion 1 (JSON)\tAmount\tInt32").And.Not.Contain("a/b")
        );
        Assert.That(await OutputAsync("shapes"), Does.Contain("Amount").And.Contain(@"two\x09words"));
        Assert.That((await MapAsync("shapes", "typo")).Code, Is.EqualTo(3));
    }

    [Test]
    public async Task The_test_store_takes_the_printed_file_and_refuses_a_rename([Values("json", "jsonl")] string mode)
    {
        LoomMap<int, Account> accounts = Map<Account>("a");
        accounts.AddIndex("amount", account => account.Amount);
        await accounts.PutAsync(1, new(100));
        string printed = await OutputAsync("shapes", "-o", mode);
        await File.WriteAllTextAsync(file, printed);

        ShapeReport report = await LoomTestStore.CheckShapesAsync(file, [accounts]);

        Assert.That(report.ToString(), Is.Empty, "the file has the index");
        await Assert.ThatAsync(
            () => LoomTestStore.CheckShapesAsync(file, [Map<Renamed>("a")]),
            ErrorCode.IsThrown(LoomErrorCode.ShapeMismatch)
        );
        Assert.That(printed.TrimEnd(), mode == "json" ? Is.EqualTo(ShapeOf("a")) : Does.Not.Contain("\n"));
    }

    [Test]
    public async Task A_deleted_map_is_listed_until_its_shape_is_dropped_as_the_delete_advises()
    {
        await Map<Account>("a").PutAsync(1, new(100));
        CommandRun deleted = await CommandRun.OfAsync(["--endpoints", Node.Endpoint, "del", "a/", "--prefix"]);
        Assert.That(deleted.Error, Does.Contain("loom map drop-shape a"));
        Assert.That(await OutputAsync("list"), Does.StartWith("a\t0"));
        await RequireRefusedAsync(Node.Store, "a");

        await OutputAsync("drop-shape", "a");

        Assert.That(await OutputAsync("list"), Is.Empty);
        Assert.That((await MapAsync("drop-shape", "a")).Code, Is.EqualTo(3));
        await Map<Renamed>("a").PutAsync(1, new(5));
    }

    [Test]
    public async Task A_shape_that_protects_records_is_dropped_only_with_consent()
    {
        await Map<Account>("a").PutAsync(1, new(100));

        Assert.That((await MapAsync("drop-shape", "a")).Error, Does.Contain("no longer refused").And.Contain("--yes"));
        await RequireRefusedAsync(Node.Store, "a");

        await OutputAsync("drop-shape", "a", "--yes");
        Assert.That(Map<Renamed>("a").Get(1), Is.Not.Null);
    }

    [Test]
    public async Task An_unreadable_shape_stops_no_export_and_is_dropped_without_a_question()
    {
        await PutAsync("a/r/x", "1");
        await Node.Store.TransactAsync(StoredShape.Replace(new("a"), default, "{}"u8.ToArray()));

        Assert.That(await MapAsync("export", "a"), Has.Property("Code").Zero.And.Property("Error").Contains("shape"));
        Assert.That((await MapAsync("shapes", "-o", "json")).Error, Does.Contain("loom map drop-shape a"));
        await OutputAsync("drop-shape", "a");
        await Node.Store.Map<string, int>("a").PutAsync("y", 2);
    }

    [Test]
    public async Task An_import_brings_the_shape_along_and_an_older_export_takes_nothing_from_it()
    {
        await ExportAsync(new Account(100));
        await OutputAsync("import", "copy", file);
        await RequireRefusedAsync(Node.Store, "copy");

        await Map<Wider>("copy").PutAsync(2, new(5));
        string grown = ShapeOf("copy");
        await OutputAsync("import", "copy", file);

        Assert.That(ShapeOf("copy"), Is.EqualTo(grown));
    }

    [Test]
    public async Task A_newer_export_adds_its_members_to_the_shape()
    {
        await Map<Account>("copy").PutAsync(2, new(5));
        await ExportAsync(new Wider(100, "NOK"));

        await OutputAsync("import", "copy", file);

        Assert.That(ShapeOf("copy"), Does.Contain("Currency"));
        Assert.That(Map<Wider>("copy").Get(2), Is.EqualTo(new Wider(5)));
    }

    [Test]
    public async Task Records_that_the_map_would_misread_are_not_imported_and_the_advice_works()
    {
        await Map<Renamed>("copy").PutAsync(2, new(5));
        await Node.Store.Map<Guid, Account>("guids").PutAsync(Guid.NewGuid(), new(5));
        await ExportAsync(new Account(100));

        Assert.That((await MapAsync("import", "guids", file)).Error, Does.Contain("Only the file has: key"));
        Assert.That(
            (await MapAsync("import", "copy", file)).Error,
            Does.Match("Amount.*Balance").And.Contain("first line")
        );
        Assert.That(Map<Renamed>("copy").Get(1), Is.Null);

        string[] lines = await File.ReadAllLinesAsync(file);
        await File.WriteAllLinesAsync(
            file,
            lines[1..].Select(line => line.Replace("Amount", "Balance", StringComparison.Ordinal))
        );
        Assert.That((await MapAsync("import", "copy", file)).Error, Does.Contain("has no shape"));
        Assert.That(Map<Renamed>("copy").Get(1), Is.EqualTo(new Renamed(100)));
    }

    private static Task RequireRefusedAsync(ILoomStore store, string map) =>
        Assert.ThatAsync(
            () => store.Map<int, Renamed>(map).PutAsync(9, new(5)),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.ShapeMismatch)
        );

    private LoomMap<int, T> Map<T>(string name) => Node.Store.Map<int, T>(name);

    private string ShapeOf(string map) =>
        Encoding.UTF8.GetString(
            ShapeFile.Write(
                Node.Store.Range(StoredShape.Query(new MapKeys(map).Records)).KeyValues,
                Node.Store.Range(StoredIndex.Query(new MapKeys(map).Records)).KeyValues
            )
        );

    private async Task ExportAsync<T>(T record)
    {
        await Map<T>("a").PutAsync(1, record);
        await File.WriteAllTextAsync(file, await OutputAsync("export", "a"));
    }

    private sealed record Account(int Amount);

    private sealed record Renamed(int Balance = 0);

    private sealed record Wider(int Amount, string Currency = "EUR");

    private sealed record Tabbed([property: JsonPropertyName("two\twords")] int Value);
}
