using System.Text;
using Loom.Core.Model;
using Loom.Server.Cli;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: an export of one revision comes back exactly, and an import loses nothing.</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class MapExportTests : WithMaps
{
    private string file = null!;

    [SetUp]
    public void CreateFile() => file = Path.GetTempFileName();

    [TearDown]
    public void DeleteFile() => File.Delete(file);

    [Test]
    public async Task Keys_bytes_versions_and_times_to_live_come_back()
    {
        LoomMap<(string, int), int[]> packed = new(Node.Store, "old", LoomSerializer.MessagePack<int[]>());
        packed.SetVersion(2);
        await packed.PutAsync(("42", 42), [1, 300]);
        await packed.PutAsync(("a,\0", -1), [], TimeSpan.FromHours(1));
        await PutAsync("old/r/escaped", "{ \"Name\": \"Zo\\u00EB\" }");
        await PutAsync("old/r/null", "null");
        await PutAsync("old/r/", "");
        await Node.Store.PutAsync(new PutOperation((byte[])[.. "old/r/"u8, 0xFF], "1.10"u8.ToArray()));

        string export = await OutputAsync("export", "old");
        Assert.That(export, Does.Contain("""{"Name":"Zoë"}"""));
        Assert.That(
            (await ImportAsync("new", export)).Output,
            Is.EqualTo("6 written, 0 unchanged, 0 expired, 0 kept\n")
        );
        Assert.That(Contents("new"), Is.EqualTo(Contents("old")));
        Assert.That(Node.Store.Get(new MapKeys("new").Version), Is.Not.Null);

        LeaseId lease = Records("new").Single(record => record.Lease != LeaseId.None).Lease;
        Assert.That((await Node.Store.Leases.GetAsync(lease)).TimeToLive.TotalMinutes, Is.InRange(58, 75));
    }

    [Test]
    public async Task A_finished_update_does_not_run_again_on_the_imported_records()
    {
        LoomMap<int, int> prices = new(Node.Store, "old");
        await prices.PutAsync(1, 3);
        await prices.All().UpdateInStepsAsync(euros => 100 * euros, name: "cents");
        string export = await OutputAsync("export", "old");

        await ImportAsync("new", export);
        LoomMap<int, int> copy = new(Node.Store, "new");
        await copy.All().UpdateInStepsAsync(euros => 100 * euros, name: "cents");
        Assert.That(await copy.GetAsync(1), Is.EqualTo(300));

        await Node.Store.Map<int, int>("other").PutAsync(2, 5);
        Assert.That(
            (await ImportAsync("other", export)).Error,
            Does.Contain("the update cents has run on the records of the file")
        );
    }

    [TestCase(null, 101)]
    [TestCase(7, 101)]
    [TestCase(5000, 5001)]
    public async Task An_import_raises_the_id_sequences_and_never_lowers_one(int? atTarget, int expected)
    {
        // As another process leaves it, so that this one has no block of ids.
        await Node.Store.Map<long, string>("old").InsertAsync(1, "first");
        await Node.Store.IncrementAsync("loom/ids/order", 100);
        string export = await OutputAsync("export", "old");
        await Node.Store.DeleteAsync("loom/ids/order");
        if (atTarget is { } last)
        {
            await Node.Store.PutAsync("loom/ids/order", last);
        }

        await ImportAsync("new", export);
        await ImportAsync("new", export);

        Assert.That(await Node.Store.NextIdAsync("order"), Is.EqualTo(expected));
    }

    [Test]
    public async Task A_user_exports_the_sequences_that_it_may_read()
    {
        ILoomAuth auth = Node.Store.Auth;
        await Node.Store.Map<long, string>("old").InsertAsync(await Node.Store.NextIdAsync("order"), "first");
        await Node.Store.NextIdAsync("secret");
        await auth.AddUserAsync("root", "secret");
        await auth.GrantRoleAsync("root", "root");
        await auth.AddUserAsync("ann", "secret");
        await auth.AddRoleAsync("shop");
        await auth.GrantPermissionAsync("shop", new(PermissionKind.ReadWrite, KeyRange.Prefix("old/")));
        await auth.GrantPermissionAsync("shop", new(PermissionKind.ReadWrite, KeyRange.Prefix("loom/ids/o")));
        await auth.GrantRoleAsync("ann", "shop");
        await auth.EnableAsync();

        string export = await OutputAsync("export", "old", "--user", "ann:secret");

        Assert.That(
            export,
            Does.Contain(
                """
                "sequences":{"order":100}
                """
            )
        );
    }

    [Test]
    public async Task An_export_shows_one_revision_while_the_application_writes()
    {
        LoomMap<int, int> map = new(Node.Store, "m");
        await Task.WhenAll(Enumerable.Range(0, 600).Select(i => map.PutAsync(i, i)));
        string[] before = Contents("m");

        // The first record is printed before the later ones are read.
        using WritesAtSecondLine output = new(() => Node.Store.DeleteAsync(KeyRange.Prefix("m/")));
        CommandContext context = new()
        {
            Input = Stream.Null,
            Output = output,
            Error = TextWriter.Null,
            Environment = new Dictionary<string, string>(),
        };
        string[] words = ["--endpoints", Node.Endpoint, "--timeout", "60s", "map", "export", "m"];
        Assert.That(await LoomCommandLine.RunAsync(words, context, [], default), Is.Zero);
        Assert.That(Contents("m"), Is.Empty);

        Assert.That((await ImportAsync("m", output.ToString())).Code, Is.Zero);
        Assert.That(Contents("m"), Is.EqualTo(before));
    }

    [Test]
    public async Task An_import_keeps_existing_records_unless_it_is_told_to_overwrite()
    {
        (LoomMap<long, Customer> map, _) = await AddCustomersAsync();
        string export = await OutputAsync("export", "customers");
        await map.DeleteAsync(7);
        await map.UpdateAsync(42, old => old! with { Email = "zoe@y" });

        CommandRun first = await ImportAsync("customers", export);
        Assert.That((first.Code, first.Output), Is.EqualTo((4, "1 written, 0 unchanged, 0 expired, 1 kept\n")));
        Assert.That(first.Error, Does.Contain("kept them: 42").And.Contain("--overwrite"));
        Assert.That(map.Get(42)!.Email, Is.EqualTo("zoe@y"));
        Assert.That(await KeyByEmailAsync(map, "ann@x"), Is.EqualTo(7));

        CommandRun second = await ImportAsync("customers", export, "--overwrite");
        Assert.That((second.Code, second.Output), Is.EqualTo((0, "1 written, 1 unchanged, 0 expired, 0 kept\n")));
        Assert.That(await KeyByEmailAsync(map, "zoe@x"), Is.EqualTo(42));
    }

    [Test]
    public async Task An_import_that_has_stopped_continues()
    {
        string[] lines = [.. Enumerable.Range(0, 250).Select(i => Line(i, "1"))];
        string[] withHugeValue = [.. lines[..100], Line(100, $"\"{new string('x', 1_700_000)}\""), .. lines[101..]];
        CommandRun stopped = await ImportAsync("m", string.Join('\n', withHugeValue));
        Assert.That(stopped.Error, Does.Contain("stopped after 100 of 250").And.Contain("run the same command again"));

        Assert.That(
            (await ImportAsync("m", string.Join('\n', lines))).Output,
            Does.StartWith("150 written, 100 unchanged")
        );
        Assert.That(Records("m"), Has.Count.EqualTo(250));
    }

    [Test]
    public async Task A_record_that_an_index_refuses_is_named_and_the_advice_works([Values] bool correctsFile)
    {
        (LoomMap<long, Customer> map, _) = await AddCustomersAsync();
        string line = Line(9, """{"Name":"Bob","Email":"ann@x","City":"Oslo"}""");
        CommandRun refused = await ImportAsync("customers", line);
        Assert.That(refused.Error, Does.Contain("refuses the record 9").And.Contain("correct its line in the file"));
        Assert.That(Records("customers"), Has.Count.EqualTo(2));

        if (correctsFile)
        {
            line = line.Replace("ann@x", "bob@x", StringComparison.Ordinal);
        }
        else
        {
            await map.UpdateAsync(7, ann => ann! with { Email = "ann@y" });
        }

        Assert.That((await ImportAsync("customers", line)).Output, Does.StartWith("1 written"));
        Assert.That(await KeyByEmailAsync(map, correctsFile ? "bob@x" : "ann@x"), Is.EqualTo(9));
    }

    [Test]
    public async Task Many_records_share_a_transaction_and_a_refused_one_among_them_is_named()
    {
        await AddCustomersAsync();
        string lines = string.Join(
            '\n',
            Enumerable.Range(1000, 1500).Select(id => Line(id, $$"""{"Name":"N","Email":"{{id}}@x","City":"Oslo"}"""))
        );

        CommandRun refused = await ImportAsync("customers", lines.Replace("2345@x", "ann@x", StringComparison.Ordinal));

        Assert.That(refused.Error, Does.Contain("refuses the record 2345").And.Contain("after 1345 of 1500 records"));
        Assert.That(Records("customers"), Has.Count.EqualTo(2 + 1345));
        Assert.That((await ImportAsync("customers", lines)).Output, Does.StartWith("155 written, 1345 unchanged"));
        Assert.That(Records("customers").DistinctBy(record => record.ModRevision).Count(), Is.LessThan(20));
    }

    [Test]
    public async Task A_file_that_is_cut_off_imports_nothing_and_the_advice_works()
    {
        await AddCustomersAsync();
        string[] lines = (await OutputAsync("export", "customers")).Split('\n');
        CommandRun refused = await ImportAsync("copy", string.Join('\n', lines[..2]));
        Assert.That(refused.Error, Does.Contain("Nothing was imported").And.Contain("delete its first line"));
        Assert.That((await ImportAsync("copy", string.Join('\n', lines.Where((_, i) => i != 1)))).Code, Is.EqualTo(1));
        Assert.That((await ImportAsync("copy", "")).Code, Is.EqualTo(1));
        Assert.That(Records("copy"), Is.Empty);

        Assert.That((await ImportAsync("copy", lines[1])).Output, Does.StartWith("1 written"));
    }

    [TestCase("""{"format":1,"key":"2","version":1,"value":{""")]
    [TestCase("""{"format":2,"key":"2","version":1,"value":1}""")]
    [TestCase("""{"format":1,"key":2,"version":1,"value":1}""")]
    [TestCase("""{"format":1,"key":"\"2","version":1,"value":1}""")]
    [TestCase("""{"format":1,"key":"2","version":1}""")]
    [TestCase("""{"format":1,"key":"2","version":1,"value":2,"value_base64":"IDE="}""")]
    public async Task A_broken_line_imports_nothing(string line)
    {
        CommandRun refused = await ImportAsync("m", $"{Line(1, "1")}\n{line}");
        Assert.That(refused, Has.Property("Code").EqualTo(1).And.Property("Error").Contains("line 2"));
        Assert.That(Records("m"), Is.Empty);
    }

    [Test]
    public async Task A_record_that_has_expired_since_the_export_does_not_return()
    {
        CommandRun run = await ImportAsync("m", Line(1, "1,\"expires_at\":\"2020-01-01T00:00:00Z\""));
        Assert.That(run.Output, Is.EqualTo("0 written, 0 unchanged, 1 expired, 0 kept\n"));
        Assert.That(Records("m"), Is.Empty);
    }

    private static string Line(int key, string value) =>
        $$"""{"format":1,"key":"{{key}}","version":1,"value":{{value}}}""";

    private async Task<CommandRun> ImportAsync(string map, string export, params string[] options)
    {
        await File.WriteAllTextAsync(file, export);
        return await MapAsync(["import", map, file, .. options]);
    }

    private IReadOnlyList<KeyValue> Records(string map) => Node.Store.Range(new MapKeys(map).Records).KeyValues;

    private string[] Contents(string map) =>
        [
            .. Records(map)
                .Select(record =>
                    $"{Convert.ToHexString(record.Key.Span[map.Length..])} {Convert.ToHexString(record.Value.Span)} {record.Lease != LeaseId.None}"
                ),
        ];

    private sealed class WritesAtSecondLine(Func<Task> write) : StringWriter(new StringBuilder(), null)
    {
        private int lines;

        public override void WriteLine(string? value)
        {
            base.WriteLine(value);
            if (++lines == 2)
            {
                write().GetAwaiter().GetResult();
            }
        }
    }
}
