using Loom.Page.Tests.Support;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using NUnit.Framework;
using static Loom.Page.Tests.Support.DashboardCalls;

namespace Loom.Page.Tests;

/// <summary>Goal: the key browser shows every key once, every version, and bytes only ever as text.</summary>
[TestFixture]
internal sealed class KeyTests : BrowserTest
{
    [Test]
    public async Task Folders_and_pages_lead_to_every_key_once()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind
        {
            Prefix = "/under/a/prefix",
        }.StartClusterAsync("east1");
        string[] names = [.. Enumerable.Range(100, 70).Select(i => $"k{i}")];
        string[] keys = [.. names.Select(name => "a/" + name), "a/sub/1", "a/sub/2", "a0"];
        await Task.WhenAll(keys.Select(key => fleet.Store("east1").PutAsync(Bytes(key), Bytes("v"))));

        await Tab.GotoAsync(fleet.Url("east1") + "/#/keys");
        await Expect(Rows("Keys").Locator("a")).ToHaveTextAsync(["a/", "a0"]);
        await Expect(Rows("Keys").First).ToContainTextAsync("72 keys");
        await Link("a/").ClickAsync();
        await Expect(Rows("Keys").Locator("a")).ToHaveTextAsync(names[..50]);
        await Link("Next page").ClickAsync();
        await Expect(Rows("Keys").Locator("a")).ToHaveTextAsync([.. names[50..], "sub/"]);
        await Expect(Link("Next page")).ToHaveCountAsync(0);

        await Tab.GetByLabel("Keys that begin with").FillAsync("a/k16");
        await Tab.Keyboard.PressAsync("Enter");
        await Expect(Rows("Keys").Locator("a")).ToHaveTextAsync(names[60..]);
    }

    [Test]
    public async Task Records_are_shown_and_found_as_people_write_them()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        LoomMap<(string, int), byte[]> map = new(fleet.Store("east1"), "customers");
        map.SetVersion(2);
        await map.PutAsync(("a/b", 7), Bytes("{}"));
        await map.PutAsync(("acme", 42), Bytes("""{"Name":"Zo\u00EB"}"""));

        await Tab.GotoAsync(fleet.Url("east1") + "#/keys");
        await Link("customers/").ClickAsync();
        await Link("r/").ClickAsync();
        await Expect(Rows("Keys").Locator("a")).ToHaveTextAsync(["a/b,7", "acme,42"]);
        await Expect(Rows("Keys").Last.Locator("span.code")).ToHaveTextAsync("""{"Name":"Zoë"}""");

        await Tab.GetByLabel("Keys that begin with").FillAsync("customers/r/acme,42");
        await Tab.Keyboard.PressAsync("Enter");
        await Expect(Rows("Keys").Locator("a")).ToHaveTextAsync(["acme,42"]);
        await Link("acme,42").ClickAsync();
        await Expect(Group("Value")).ToContainTextAsync("\"Name\": \"Zoë\"");
        await Expect(View).ToContainTextAsync("Record acme,42 of the map customers, with version 2");
        await Expect(View).Not.ToContainTextAsync("Only the first");
    }

    [Test]
    public async Task Records_are_found_by_a_filter_a_page_at_a_time()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        LoomMap<int, string> map = new(fleet.Store("east1"), "words");
        map.AddIndex("itself", word => word);
        map.AddIndex("length", word => word.Length);
        await Task.WhenAll(Enumerable.Range(0, 104).Select(id => map.PutAsync(id, id % 2 == 0 ? "even" : "odd")));

        await Tab.GotoAsync(fleet.Url("east1") + "#/keys");
        await Link("words/").ClickAsync();
        await Link("r/").ClickAsync();
        await FindAsync("_.Length == 'three'");
        await Expect(View).ToContainTextAsync("\"three\" is no integer");

        await FindAsync("_.Length == 3");
        await Expect(View).ToContainTextAsync("by the index length");
        await Expect(View).ToContainTextAsync("52 keys");
        await Link("Next page").ClickAsync();
        await Expect(Rows("Keys").Locator("a")).ToHaveTextAsync(["101", "103"]);

        await Tab.GetByLabel("Order by").FillAsync("key desc");
        await FindAsync("_ == 'even' && key < 4");
        await Expect(Rows("Keys").Locator("a")).ToHaveTextAsync(["2", "0"]);

        await FindAsync("_.Length == 5");
        await Expect(View).ToContainTextAsync("No record matches");

        async Task FindAsync(string value)
        {
            await Tab.GetByLabel("Where").FillAsync(value);
            await Tab.Keyboard.PressAsync("Enter");
        }
    }

    [Test]
    public async Task The_history_goes_through_deletions_and_ends_at_the_compaction()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        ILoomReplica store = fleet.Store("east1");
        byte[] key = Bytes("config");
        Revision first = await store.PutAsync(key, Bytes("""{"id":9007199254740993,"rate":1}"""));
        await store.PutAsync(Bytes("other"), default);
        Revision deleted = (await store.DeleteAsync(KeyRange.Single(key))).Revision;
        for (int i = 2; i <= 21; i++)
        {
            await store.PutAsync(key, Bytes($$"""{"id":9007199254740993,"rate":{{i}}}"""));
        }

        await Tab.GotoAsync(fleet.Url("east1") + "#/keys");
        await Link("config").ClickAsync();
        await Expect(Rows("Versions")).ToHaveCountAsync(20);
        await Expect(Group("Changes").Locator("del, ins")).ToHaveTextAsync(["- \"rate\": 20", "+ \"rate\": 21"]);
        await Expect(Group("Value")).ToContainTextAsync("\"id\": 9007199254740993,");

        await Link("Older versions").ClickAsync();
        await Expect(Rows("Versions")).ToContainTextAsync([$"{deleted.Number}deleted", "\"rate\":1}"]);
        await Expect(Group("Changes").Locator("del, ins")).ToHaveTextAsync(["- \"rate\": 1", "+ \"rate\": 21"]);
        await Link($"Show revision {first.Number}").ClickAsync();
        await Expect(Group("Value")).ToContainTextAsync("\"rate\": 1\n");

        Revision last = (await store.DeleteAsync(KeyRange.Single(key))).Revision;
        await store.Maintenance.CompactAsync(new Revision(last.Number - 2));
        await Link("Newest versions").ClickAsync();
        await Expect(Rows("Versions")).ToHaveCountAsync(3);
        await Expect(Rows("Versions")).ToContainTextAsync(["deleted", "\"rate\":21}", "\"rate\":20}"]);
        await Expect(View).ToContainTextAsync("was compacted");
    }

    [Test]
    public async Task Markup_and_bytes_that_are_no_text_are_shown_as_they_are()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        ILoomReplica store = fleet.Store("east1");
        const string Markup = "<i id=\"planted\">&amp;";
        await store.PutAsync(Bytes(Markup), Bytes("old"));
        await store.PutAsync(Bytes(Markup), Bytes(Markup));
        await store.PutAsync((byte[])[0xff, 0, (byte)'/', 0xfe], (byte[])[0, 0xff, 0x10]);
        await store.PutAsync(Bytes("a\u200bb"), Bytes(new string('x', 300_000)));

        await Tab.GotoAsync(fleet.Url("east1") + "#/keys");
        await Expect(Rows("Keys").Locator("a")).ToHaveTextAsync([Markup, @"a\xe2\x80\x8bb", @"\xff\x00/"]);
        await Expect(Tab.Locator("#planted")).ToHaveCountAsync(0);
        await Link(Markup).ClickAsync();
        await Expect(Group("Changes").Locator("ins")).ToHaveTextAsync("+ " + Markup);
        await Expect(View.Locator("h1")).ToHaveTextAsync(Markup);
        await Expect(Tab.Locator("#planted")).ToHaveCountAsync(0);

        await Link("All keys").ClickAsync();
        await Link(@"a\xe2\x80\x8bb").ClickAsync();
        await Expect(View).ToContainTextAsync("Only the first 256 KiB");

        await Link("All keys").ClickAsync();
        await Tab.GetByLabel("Keys that begin with").FillAsync(@"\xff\x00/");
        await Tab.Keyboard.PressAsync("Enter");
        await Link(@"\xfe").ClickAsync();
        await Expect(Group("Value")).ToHaveTextAsync("00 ff 10");
    }

    [Test]
    public async Task A_difference_is_shortest_and_gives_both_sides_back()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        await Tab.GotoAsync(fleet.Url("east1"));

        // All pairs of up to five lines of two kinds, against the definition.
        string[] wrong = await Tab.EvaluateAsync<string[]>(
            """
            async () => {
              const { diff } = await import("/loom/diff.js");
              const texts = Array.from({ length: 63 }, (_, i) => [...(i + 1).toString(2).slice(1)]);
              const common = ([x, ...a], [y, ...b]) =>
                !x || !y ? 0 : x === y ? 1 + common(a, b) : Math.max(common(a, [y, ...b]), common([x, ...a], b));
              const side = (lines, without) => lines.filter(([sign]) => sign !== without).map(([, line]) => line).join();
              return texts.flatMap((a) => texts.filter((b) => {
                const lines = diff(a, b);
                return side(lines, "+") !== a.join() || side(lines, "-") !== b.join()
                  || lines.length !== a.length + b.length - common(a, b);
              }).map((b) => `${a} to ${b}`));
            }
            """
        );

        Assert.That(wrong, Is.Empty);
    }
}
