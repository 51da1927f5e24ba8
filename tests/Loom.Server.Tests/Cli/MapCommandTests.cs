using System.Text;
using System.Text.Json;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Jobs;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: support can read and correct records, and no command is wrong in silence.</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class MapCommandTests : WithMaps
{
    [Test]
    public async Task Records_have_the_keys_that_people_write_and_JSON_that_grep_finds()
    {
        await AddCustomersAsync();
        Assert.That(
            Encoding.UTF8.GetString(Node.Store.Get("customers/r/00000000000000000042")!.Value.Span),
            Does.Contain("Zoë")
        );
        Assert.That(await OutputAsync("list"), Is.EqualTo("customers\t2\temail (built)\n"));
        Assert.That(KeysOf(await OutputAsync("records", "customers")), Is.EqualTo(new[] { "7", "42" }));
        Assert.That(
            await OutputAsync("get", "customers", "42", "--value-only"),
            Is.EqualTo("""{"Name":"Zoë","Email":"zoe@x","City":"Oslo"}""" + "\n")
        );

        JsonElement page = JsonElement.Parse(await OutputAsync("records", "customers", "--limit", "1", "-o", "json"));
        Assert.That(page.GetProperty("more").GetBoolean(), Is.True);
        Assert.That(
            page.GetProperty("records")[0].GetProperty("value").GetProperty("Name").GetString(),
            Is.EqualTo("Ann")
        );
        Assert.That((await MapAsync("get", "customers", "43")).Code, Is.EqualTo(3));
        Assert.That((await MapAsync("records", "custmers")).Code, Is.EqualTo(3));
        Assert.That((await MapAsync("records", "customers/r")).Code, Is.EqualTo(2));
    }

    [Test]
    public async Task Each_printed_key_can_be_pasted_back()
    {
        LoomMap<(string, int), int> map = new(Node.Store, "shop/lines");
        (string, int)[] keys = [("", 0), ("10115", -7), ("Doe, \"Ann\"", 1), ("a\0\tb", 2), ("acme", 42), ("acme2", 1)];
        for (int i = 0; i < keys.Length; i++)
        {
            await map.PutAsync(keys[i], i);
        }

        string[] printed = KeysOf(await OutputAsync("records", "shop/lines"));
        Assert.That(printed, Has.Length.EqualTo(keys.Length));
        for (int i = 0; i < printed.Length; i++)
        {
            Assert.That(await OutputAsync("get", "shop/lines", printed[i], "--value-only"), Is.EqualTo($"{i}\n"));
        }

        Assert.That(await OutputAsync("get", "shop/lines", "10115, -7", "--value-only"), Is.EqualTo("1\n"));
        Assert.That(KeysOf(await OutputAsync("records", "shop/lines", "acme")), Is.EqualTo(new[] { "acme,42" }));
    }

    [Test]
    public async Task A_string_of_digits_needs_no_quotes_unless_it_can_mean_two_records()
    {
        LoomMap<string, int> map = new(Node.Store, "codes");
        await map.PutAsync("42", 1);
        await map.PutAsync("Doe, Ann", 2);
        Assert.That(await OutputAsync("get", "codes", "42", "--value-only"), Is.EqualTo("1\n"));
        Assert.That(await OutputAsync("get", "codes", "Doe, Ann", "--value-only"), Is.EqualTo("2\n"));

        await map.PutAsync("00000000000000000042", 3);
        CommandRun refused = await MapAsync("del", "codes", "42");
        Assert.That((refused.Code, await map.CountAsync()), Is.EqualTo((2, 3)));
        Assert.That(refused.Error, Does.Contain("'\"00000000000000000042\"' or '\"42\"'"));
        await OutputAsync("del", "codes", "\"42\"");
        Assert.That((map.Get("42"), map.Get("00000000000000000042")), Is.EqualTo((0, 3)));
    }

    [Test]
    public async Task Maps_are_found_behind_many_other_keys_and_inside_each_other()
    {
        await new JobQueue(Node.Store, "mail").EnqueueAsync("", new() { Id = "a/r/b", Kind = "Send" });
        LoomMap<int, int> outer = new(Node.Store, "shop");
        for (int i = 0; i <= MapSearch.PageKeys; i++)
        {
            await Task.WhenAll(PutAsync($"plain/{i}", ""), outer.PutAsync(i, i));
        }

        await new LoomMap<string, int>(Node.Store, "shop/stock").PutAsync("x/r/y", 1);
        Assert.That(await OutputAsync("list"), Is.EqualTo("shop\t1001\t\nshop/stock\t1\t\n"));
        Assert.That(KeysOf(await OutputAsync("list", "shop/s")), Is.EqualTo(new[] { "shop/stock" }));
    }

    [Test]
    public async Task Find_takes_a_value_of_each_type_as_people_write_it()
    {
        DateTime noon = new(2026, 1, 31, 12, 0, 0, DateTimeKind.Utc);
        LoomMap<int, EachType> map = new(Node.Store, "m");
        map.AddIndex("text", each => each.Text);
        map.AddIndex("first", each => each.First);
        map.AddIndex("times", each => each.Times);
        foreach (int n in (int[])[1, 2, 3, 10])
        {
            await map.PutAsync(
                n,
                new(
                    $"{n}, x",
                    ($"{n}", -n, 0.5m * n, 0.1 * n, 0.1f * n, null),
                    (noon.AddDays(n - 1), new DateOnly(2026, 1, n), TimeSpan.FromHours(n), new TimeOnly(n, 5), n == 1)
                )
            );
        }

        (string Index, string Filter)[] searches =
        [
            ("text", "Text == \"1, x\""),
            ("first", "First.Item1 == '1'"),
            (
                "first",
                "First.Item1 == '1' && First.Item2 == -1 && First.Item3 == 0.50 && First.Item4 == 0.1 && First.Item5 == 0.1 && First.Item6 == null"
            ),
            (
                "times",
                "Times.Item1 == '2026-01-31T13:00:00+01:00' && Times.Item2 == '2026-01-01' && Times.Item3 == '01:00:00' && Times.Item4 == '01:05' && Times.Item5"
            ),
        ];
        foreach ((string index, string filter) in searches)
        {
            Assert.That(KeysOf(await OutputAsync("find", "m", "--where", filter)), Is.EqualTo(new[] { "1" }), filter);
            Assert.That(
                await OutputAsync("find", "m", "--where", filter, "--explain"),
                Does.StartWith($"index\t{index}\n")
            );
        }

        Assert.That((await MapAsync("find", "m", "--where", "Text == '1'")).Code, Is.EqualTo(3));
        Assert.That((await MapAsync("find", "m", "--where", "Times.Item1 == '01/02/2026'")).Code, Is.EqualTo(2));
    }

    [Test]
    public async Task A_correction_keeps_the_indexes_or_is_refused()
    {
        (LoomMap<long, Customer> map, _) = await AddCustomersAsync();
        CommandRun corrected = await CorrectAsync("customers", "42", """{"Name":"Zoë","Email":"zoe@y"}""");
        Assert.That(corrected.Code, Is.Zero, corrected.Error);
        Assert.That(corrected.Error, Does.Contain("no longer has: City"));
        Assert.That((await MapAsync("find", "customers", "--where", "Email == 'zoe@x'")).Code, Is.EqualTo(3));
        Assert.That(
            (await CorrectAsync("customers", "42", """{"Name":"Zoë","Email":"ann@x"}""")).Error,
            Does.Contain("LOOM1090")
        );
        Assert.That(
            (await CorrectAsync("customers", "42", """{"Name":"Zoë","Email":7}""")).Error,
            Does.Contain("LOOM1093")
        );
        Assert.That(await KeyByEmailAsync(map, "zoe@y"), Is.EqualTo(42));
        await map.UpdateAsync(42, old => old! with { City = "Bergen" });
        Assert.That(
            KeysOf(await OutputAsync("find", "customers", "--where", "Email == 'zoe@y'")),
            Is.EqualTo(new[] { "42" })
        );
    }

    [Test]
    public async Task A_duplicate_that_is_older_than_its_index_is_listed_and_can_be_deleted()
    {
        (_, LoomIndex byEmail) = await AddCustomersAsync();
        await OutputAsync("drop-index", "customers", "email");
        await CorrectAsync("customers", "42", """{"Name":"Zoë","Email":"ann@x"}""");
        Assert.That(async () => await byEmail.RebuildAsync(), Throws.TypeOf<UniqueViolationException>());

        Assert.That(
            await OutputAsync("indexes", "customers"),
            Does.Match("has duplicates\nduplicates\t1 .*\nduplicates\t7 and 42\n")
        );
        Assert.That(
            KeysOf(await OutputAsync("find", "customers", "--where", "Email == 'ann@x'")),
            Is.EqualTo(new[] { "7", "42" })
        );
        await OutputAsync("del", "customers", "00000000000000000042");
        await byEmail.RebuildAsync();
        Assert.That(await OutputAsync("list"), Is.EqualTo("customers\t1\temail (built)\n"));
    }

    [Test]
    public async Task Find_passes_over_an_index_that_is_not_built_and_the_index_can_be_dropped()
    {
        await AddCustomersAsync();
        IndexDefinition changed = new("email", "string", IsUnique: false, new([new(TermKind.Key) { Form = "string" }]));

        // No entry can hold so long a key. So only a map without indexes takes it, and each build stops there.
        IndexDefinition original = Node.Store.IndexesOf("customers").Single().Definition;
        await OutputAsync("drop-index", "customers", "email");
        await PutAsync("customers/r/".PadRight(OperationLimits.MaxKeyBytes, 'x'), """{"Email":null}""");
        await Node.Store.ApplyAsync(IndexOperation.Define(new("customers"), original));
        await Node.Store.ApplyAsync(IndexOperation.Define(new("customers"), changed));
        await Wait.UntilAsync(() => Node.Store.IndexesOf("customers").Any(index => index.Problem is not null));
        Assert.That(await OutputAsync("indexes", "customers"), Does.Contain("build failed\nproblem\t"));

        Assert.That((await MapAsync("drop-index", "customers", "email")).Error, Does.Contain(changed.Id));
        await OutputAsync("drop-index", "customers", changed.Id);
        string[] find = ["find", "customers", "--where", "Email == 'ann@x'"];
        Assert.That(KeysOf(await OutputAsync(find)), Is.EqualTo(new[] { "7" }));
        Assert.That(
            await OutputAsync([.. find, "--explain"]),
            Does.StartWith("index\tnone\n").And.Contains("'email' would help")
        );

        await OutputAsync("drop-index", "customers", "email");
        Assert.That(Node.Store.Range(KeyRange.Prefix("customers/")).TotalCount, Is.EqualTo(3));
    }

    [Test]
    public async Task A_delete_of_a_whole_map_says_how_to_drop_the_indexes_that_stay()
    {
        await AddCustomersAsync();
        Assert.That((await LoomAsync("del customers/r/1 --prefix")).Error, Is.Empty);

        CommandRun deleted = await LoomAsync("del customers/ --prefix");
        Assert.That(await OutputAsync("list"), Is.EqualTo("customers\t0\temail (built)\n"));

        foreach (string advice in deleted.Error.Split("as in: loom ")[1..])
        {
            await LoomAsync(advice.Split('\n')[0]);
        }

        Assert.That(await OutputAsync("list"), Is.Empty);
    }

    [Test]
    public async Task A_put_of_a_new_key_says_how_to_add_the_record()
    {
        const string Bob = """{"Name":"Bob","Email":"bob@x"}""";
        (LoomMap<long, Customer> map, _) = await AddCustomersAsync();
        CommandRun refused = await MapAsync("put", "customers", "43", Bob);
        Assert.That(refused.Code, Is.EqualTo(3));

        using Shell shell = new();
        string line = refused.Error.Split("the line ")[1].Split(' ')[0];
        await File.WriteAllTextAsync(
            shell.At("new"),
            line.Replace("KEY", "43", StringComparison.Ordinal).Replace("JSON", Bob, StringComparison.Ordinal)
        );
        await Advice.FollowAsync(
            refused.Error,
            "loom map import customers FILE",
            Node.Endpoint,
            ("FILE", shell.At("new"))
        );

        Assert.That(await KeyByEmailAsync(map, "bob@x"), Is.EqualTo(43));
    }

    [TestCase("""{"Name":"Zoë",""")]
    [TestCase("""{"Name":"a","Name":"b"}""")]
    [TestCase("null")]
    [TestCase("\"zoe@y\"")]
    [TestCase("base64:!")]
    public async Task A_broken_value_is_refused(string value)
    {
        await AddCustomersAsync();
        string before = await RevisionAsync("customers", "42");
        Assert.That((await CorrectAsync("customers", "42", value)).Code, Is.EqualTo(2));
        Assert.That(await RevisionAsync("customers", "42"), Is.EqualTo(before));
    }

    [Test]
    public async Task A_change_of_the_application_is_not_overwritten_or_deleted()
    {
        (LoomMap<long, Customer> map, _) = await AddCustomersAsync();
        string read = await RevisionAsync("customers", "42");
        await map.UpdateAsync(42, old => old! with { City = "Bergen" });

        Assert.That((await MapAsync("put", "customers", "42", "{}")).Code, Is.EqualTo(2));
        Assert.That((await MapAsync("put", "customers", "42", "{}", "--if-revision", read)).Code, Is.EqualTo(4));
        Assert.That((await MapAsync("del", "customers", "42", "--if-revision", read)).Code, Is.EqualTo(4));
        Assert.That(map.Get(42)!.City, Is.EqualTo("Bergen"));

        await OutputAsync("del", "customers", "42");
        await map.PutAsync(43, new("Other", "zoe@x"));
    }

    [Test]
    public async Task A_property_that_only_a_correction_has_written_survives_the_next_put()
    {
        (LoomMap<long, Customer> map, _) = await AddCustomersAsync();
        await CorrectAsync("customers", "42", """{"Name":"Zoë","Email":"zoe@x","City":"Oslo","Iban":"DE89"}""");

        await map.PutAsync(42, new("Zoe", "zoe@x"));

        Assert.That(await OutputAsync("get", "customers", "42", "--value-only"), Does.Contain("DE89"));
    }

    [Test]
    public async Task A_correction_keeps_the_time_to_live_and_the_version()
    {
        LoomMap<int, Customer> map = new(Node.Store, "sessions");
        map.SetVersion(3, (_, _) => throw new InvalidDataException("The record has lost its version."));
        await map.PutAsync(1, new("Ann", "ann@x"), TimeSpan.FromHours(1));
        LeaseId lease = Stored().Lease;

        Assert.That((await CorrectAsync("sessions", "1", """{"Name":"Bo","Email":"bo@x"}""")).Code, Is.Zero);
        Assert.That(map.Get(1)!.Name, Is.EqualTo("Bo"));
        Assert.That(Stored().Lease, Is.EqualTo(lease).And.Not.EqualTo(LeaseId.None));
        Assert.That(await OutputAsync("get", "sessions", "1"), Does.Contain("version\t3\nexpires\t"));

        KeyValue Stored() => Node.Store.Get("sessions/r/00000000000000000001")!;
    }

    [Test]
    public async Task A_value_that_is_no_JSON_is_corrected_only_as_bytes()
    {
        LoomMap<int, byte[]> map = new(Node.Store, "blobs");
        await map.PutAsync(1, [0xFF]);
        Assert.That(await OutputAsync("get", "blobs", "1", "--value-only"), Is.EqualTo("base64:/w==\n"));
        Assert.That((await CorrectAsync("blobs", "1", "{}")).Error, Does.Contain("base64:BYTES"));
        Assert.That((await CorrectAsync("blobs", "1", "base64:/gA=")).Code, Is.Zero);
        Assert.That(map.Get(1), Is.EqualTo(new byte[] { 0xFE, 0 }));
    }

    [Test]
    public async Task A_plain_put_keeps_the_indexes_or_is_refused_with_advice_that_works()
    {
        await AddCustomersAsync();
        CommandRun refused = await LoomAsync("""put customers/r/00000000000000000042 {"Email":7}""");
        Assert.That(
            await Advice.FollowAsync(refused.Error, "loom map indexes customers", Node.Endpoint),
            Does.Contain("string from _.Email")
        );

        await LoomAsync("""put customers/r/00000000000000000042 {"Name":"Zoe","Email":"zoe@y"}""");
        Assert.That(KeysOf(await OutputAsync("find", "customers", "--where", "Email == 'zoe@y'")), Is.EqualTo(["42"]));
    }

    private sealed record EachType(
        string Text,
        (string, int, decimal, double, float, Guid?) First,
        (DateTime, DateOnly, TimeSpan, TimeOnly, bool) Times
    );
}
