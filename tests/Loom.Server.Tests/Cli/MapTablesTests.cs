using System.Text.Json.Serialization;
using Loom.Server.Cli;
using Loom.Server.Errors;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: the tables of <c>loom map export --to</c> show what the application reads, at one revision.</summary>
[TestFixture]
internal sealed class MapTablesTests : WithMaps
{
    private string folder = null!;

    internal enum Status
    {
        Open,
        Paid,
    }

    [SetUp]
    public void CreateFolder() => folder = Directory.CreateTempSubdirectory("loom-tables-").FullName;

    [TearDown]
    public void DeleteFolder() => Directory.Delete(folder, recursive: true);

    [Test]
    public async Task An_old_record_gets_the_defaults_and_the_newest_types()
    {
        await Node.Store.Map<(string, int), OldOrder>("shop/orders").PutAsync(("a\0", -1), new(3, 1, [new("nail")]));
        await Node
            .Store.Map<(string, int), Order>("shop/orders")
            .PutAsync(("b", 2), new(2.505m, Status.Open, [], "NOK"));

        Assert.That((await ExportAsync("shop/orders")).Output, Is.EqualTo("shop_orders\tshop/orders\t2\n"));
        Assert.That(
            Read("shop_orders.v1.jsonl"),
            Is.EqualTo(
                """
                {"_key1":"a\u0000","_key2":-1,"Amount":"3","Status":"Paid","Lines":[{"Item":"nail","Count":1}],"Currency":"EUR"}
                {"_key1":"b","_key2":2,"Amount":"2.505","Status":"Open","Lines":[],"Currency":"NOK"}

                """
            )
        );
        Assert.That(Read("schema.sql"), Does.Contain("\"Amount\": 'DECIMAL(38,3)'"));
    }

    [Test]
    public async Task Records_without_a_shape_in_JSON_keep_their_raw_values()
    {
        await new LoomMap<int, int>(Node.Store, "packed", LoomSerializer.MessagePack<int>()).PutAsync(1, 49);
        await PutAsync("plain/r/a", "{\"Price\": 1.10}");

        CommandRun run = await ExportAsync("packed", "plain");
        Assert.That(run.Error, Does.Contain("table packed: it has only keys").And.Contain("table plain: it has only"));
        Assert.That(Read("packed.v1.jsonl"), Is.EqualTo("""{"_key":1,"value_base64":"MQ=="}""" + "\n"));
        Assert.That(Read("plain.v1.jsonl"), Is.EqualTo("""{"_key":"a","value":"{\"Price\":1.10}"}""" + "\n"));
    }

    [Test]
    public async Task Each_version_of_a_map_is_a_table()
    {
        await new LoomMap<string, int>(Node.Store, "pantry").PutAsync("eggs", 2);
        LoomMap<string, int> pieces = new(Node.Store, "pantry");
        pieces.SetVersion(2);
        pieces.ReadVersion(1, LoomSerializer.Json<int>(), dozens => 12 * dozens);
        await pieces.PutAsync("figs", 5);

        Assert.That(KeysOf((await ExportAsync("pantry")).Output), Is.EqualTo(["pantry_v1", "pantry_v2"]));
    }

    [Test]
    public async Task A_broken_record_leaves_no_files()
    {
        await AddCustomersAsync();
        await Node.Store.Map<string, Line>("lines").PutAsync("a", new("nail"));
        await PutAsync("lines/r/b", "{");

        CommandRun run = await MapAsync("export", "customers", "lines", "--to", folder);
        Assert.That(run.Code, Is.EqualTo(ExitCode.Failure));
        Assert.That(run.Error, Does.Contain("loom map get lines b"));
        Assert.That(Directory.GetFiles(folder), Is.Empty);
    }

    [Test]
    public async Task A_wrong_command_changes_no_file()
    {
        await AddCustomersAsync();
        await File.WriteAllTextAsync(Path.Combine(folder, "schema.sql"), "mine");

        Assert.That((await MapAsync("export", "customers", "--to", folder)).Code, Is.EqualTo(ExitCode.Failure));
        Assert.That(
            (await MapAsync("export", "customers", "typo", "--to", folder)).Code,
            Is.EqualTo(ExitCode.NotFound)
        );
        Assert.That((await MapAsync("export", "customers", "orders")).Code, Is.EqualTo(ExitCode.Usage));
        Assert.That((await MapAsync("export", "customers", "--too", folder)).Error, Does.Contain("--too"));
        Assert.That(Directory.GetFiles(folder).Select(File.ReadAllText), Is.EqualTo(["mine"]));
    }

    [Test]
    public async Task A_write_during_the_export_is_in_no_table()
    {
        CommandRun run = await ExportAroundAsync(() => Node.Store.Map<int, int>("second").PutAsync(1, 2));
        Assert.That(run.Code, Is.Zero, run.Error);
        Assert.That(Read("second.v1.jsonl"), Is.EqualTo("""{"_key":1,"value":1}""" + "\n"));
    }

    [Test]
    public async Task A_compaction_during_the_export_leaves_no_files()
    {
        CommandRun run = await ExportAroundAsync(async () =>
        {
            await Node.Store.Map<int, int>("second").PutAsync(1, 2);
            await Node.Store.Maintenance.CompactAsync(await Node.Store.ReadBarrierAsync());
        });
        Assert.That(run.Error, Does.Contain("LOOM1012").And.Contain("loom config set history"));
        Assert.That(Directory.GetFiles(folder), Is.Empty);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task DuckDB_reads_each_type_exactly()
    {
        Guid id = Guid.Parse("0f8fad5b-d9cb-469f-a165-70867728950e");
        DateTimeOffset time = new(2026, 1, 31, 1, 0, 0, TimeSpan.FromHours(2));
        await Node
            .Store.Map<(Guid, Status, DateOnly, DateTimeOffset, bool, ulong), AllTypes>("all")
            .PutAsync(
                (id, Status.Paid, new(2026, 1, 31), time, true, ulong.MaxValue),
                new(12345678901234567.89m, 1m / 3, time, DateTime.MaxValue, TimeOnly.MaxValue, TimeSpan.FromHours(-26))
                {
                    Rates = new() { ["a"] = 0.1234m },
                    Next = new(1, 1, default, default, default, default),
                }
            );
        await ExportAsync("all");

        Assert.That(
            Query("""SELECT _key1, _key2, _key3, _key4, _key5, _key6 FROM "all" """),
            Is.EqualTo($"{id}|Paid|2026-01-31|2026-01-30 23:00:00|true|18446744073709551615\n")
        );
        Assert.That(
            Query("""SELECT Money, Third, Moment, Last, Clock, Span, Ratio, Next->>'Money' FROM "all" """),
            Is.EqualTo(
                "12345678901234567.8900|0.3333333333333333333333333333|2026-01-30 23:00:00|"
                    + "9999-12-31 23:59:59.999999|23:59:59.999999|-26:00:00|0.1|1\n"
            )
        );
        Assert.That(
            Query("""SELECT sum(Money) FROM "all" UNION ALL SELECT sum(Rates['a']) FROM "all" ORDER BY 1"""),
            Is.EqualTo("0.1234\n12345678901234567.8900\n")
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task DuckDB_loads_odd_names_wrong_values_and_empty_maps()
    {
        await Node.Store.Map<int, Odd>("a/b").PutAsync(1, new(1, 2, new(3, 4)));
        await Node.Store.Map<int, int>("a_b").PutAsync(1, 1);
        await Node.Store.Map<int, int>("a_b").DeleteAsync(1);
        await Node.Store.Map<string, decimal>("wide").PutAsync("large", decimal.MaxValue);
        await Node.Store.Map<string, decimal>("wide").PutAsync("small", 1m / 3);
        await Node.Store.Map<string, Line>("lines").PutAsync("a", new("nail"));
        await PutAsync("lines/r/b", """{"Count":"many"}""");

        CommandRun run = await ExportAsync("a/b", "a_b", "wide", "lines");
        Assert.That(run.Error, Does.Contain("Count is text").And.Contain("Item is NULL in 1 "));
        Assert.That(Query("SELECT _key_2, \"Inner\".\"'\"\"_.print x\" FROM a_b"), Is.EqualTo("1|4\n"));
        Assert.That(Query("SELECT count(*) FROM a_b_2"), Is.EqualTo("0\n"));
        Assert.That(Query("SELECT value FROM wide"), Is.EqualTo($"{decimal.MaxValue}\n0.{new string('3', 28)}\n"));
        Assert.That(Query("SELECT Item, Count FROM lines"), Is.EqualTo("nail|1\nNULL|many\n"));
    }

    private async Task<CommandRun> ExportAsync(params string[] maps)
    {
        CommandRun run = await MapAsync(["export", .. maps, "--to", folder]);
        Assert.That(run.Code, Is.Zero, run.Error);
        return run;
    }

    /// <summary>Exports two maps, and makes a change when the progress of the first is shown, before the second is read.</summary>
    private async Task<CommandRun> ExportAroundAsync(Func<Task> change)
    {
        await Node.Store.Map<int, int>("first").PutAsync(1, 1);
        await Node.Store.Map<int, int>("second").PutAsync(1, 1);
        Lazy<Task> changed = new(change);
        using StringWriter error = new();
        CommandContext context = new()
        {
            Input = Stream.Null,
            Output = TextWriter.Null,
            Error = error,
            Environment = new Dictionary<string, string>(),
            ErrorColumns = () =>
            {
                changed.Value.GetAwaiter().GetResult();
                return 0;
            },
        };
        string[] words = ["--endpoints", Node.Endpoint, "--timeout", "60s", "map", "export", "first", "second"];
        int code = await LoomCommandLine.RunAsync([.. words, "--to", folder], context, [], default);
        Assert.That(changed.IsValueCreated);
        return new(code, "", error.ToString());
    }

    private string Read(string file) => File.ReadAllText(Path.Combine(folder, file));

    private string Query(string sql) =>
        Interop.Run(
            Programs.Require("duckdb"),
            ["-bail", "-list", "-noheader"],
            $".cd {folder}\n{Read("schema.sql")}{sql};\n"
        );

    internal sealed record OldLine(string Item);

    internal sealed record Line(string Item, int Count = 1);

    internal sealed record OldOrder(int Amount, int Status, List<OldLine> Lines);

    internal sealed record Order(
        [property: JsonPropertyName("Amount"), LoomFormerType(typeof(int))] decimal Total,
        [property: LoomFormerType(typeof(int))] Status Status,
        List<Line> Lines,
        string Currency = "EUR"
    );

    internal sealed record AllTypes(
        decimal Money,
        decimal Third,
        DateTimeOffset Moment,
        DateTime Last,
        TimeOnly Clock,
        TimeSpan Span,
        float Ratio = 0.1f
    )
    {
        public Dictionary<string, decimal> Rates { get; init; } = [];

        [LoomEmbedded]
        public AllTypes? Next { get; init; }
    }

    internal sealed record Odd(
        [property: JsonPropertyName("_key")] int Key,
        [property: JsonPropertyName("'\"\n.print x")] int Quoted,
        OddInner Inner
    );

    internal sealed record OddInner(int Plain, [property: JsonPropertyName("'\"\n.print x")] int Quoted);
}
