using System.Globalization;
using System.Net;
using Loom.Page.Tests.Support;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Playwright;
using NUnit.Framework;

namespace Loom.Page.Tests;

/// <summary>Goal: the dashboard shows all that the store knows of a map, to those who may read it.</summary>
[TestFixture]
internal sealed class MapTests : BrowserTest
{
    [TestCase(ColorScheme.Light, 1280)]
    [TestCase(ColorScheme.Dark, 360, Category = Tier.Full)]
    public async Task The_list_leads_to_a_map_and_its_index_to_the_history_of_a_record(ColorScheme scheme, int width)
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        ILoomReplica store = fleet.Store("east1");
        await Shop.AddAsync(store, "customers");
        await store.PutAsync("untyped/r/a", 1);
        await store.PutAsync("customers/.updates/fill", """{"Query":"","Checked":1,"Total":2,"Error":"No price."}""");
        await Tab.EmulateMediaAsync(new() { ColorScheme = scheme });
        await Tab.SetViewportSizeAsync(width, 800);

        await Tab.GotoAsync(fleet.Url("east1"));
        await Link("Maps").ClickAsync();
        await Expect(Rows("Maps"))
            .ToHaveTextAsync(["customers2storedemail builtplan builtmirror failing", "untyped1none––"]);
        await CheckAsync();

        await Link("customers").ClickAsync();
        await Expect(Rows("Shape", "Language")).ToContainTextAsync("String, default \"en\"");
        await Expect(Rows("Indexes", "email")).ToContainTextAsync("unique");
        await Expect(Rows("Subscriptions")).ToContainTextAsync("the property 'Language'");
        await Expect(Rows("Updates")).ToContainTextAsync("fillfailed1 of 2");
        await CheckAsync();

        await Tab.GetByLabel("Where").FillAsync("Email == \"zoe@example.com\"");
        await Button("Find").ClickAsync();
        await Expect(Rows("Keys").Locator("a")).ToHaveTextAsync(["42"]);
        await Link("42").ClickAsync();
        await Expect(Rows("Versions")).ToHaveCountAsync(2);
        Revision written = store.Range(KeyRange.Prefix("customers/r/")).KeyValues[^1].ModRevision;
        DateTime time = (await store.TimeOfAsync(written))!.Value.LocalDateTime;
        await Expect(Rows("Versions").First)
            .ToContainTextAsync(time.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture));
        await CheckAsync();

        await Link("customers").ClickAsync();
        await Link("Browse 2 records").ClickAsync();
        await Expect(Rows("Keys").Locator("a")).ToHaveTextAsync(["7", "42"]);
    }

    [Test]
    public async Task The_slow_query_of_a_client_of_another_member_is_shown_to_those_who_may_read_its_map()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync(
            "east1",
            "east2"
        );
        LoomMap<int, string> words = new(fleet.Store("east1"), "words");
        await Task.WhenAll(Enumerable.Range(0, 1001).Select(id => words.PutAsync(id, "word")));
        LoomClientOptions options = new()
        {
            Endpoints = [new Uri(fleet.Url("east2")).Authority],
            FollowMembers = false,
        };
        await using LoomClient client = new(options);
        await client.Map<int, string>("words").Where(word => word == "secret").ToListAsync();
        await words.Where(word => word == "private").ToListAsync();
        using Calls calls = new(fleet.Url("east1"));
        await Wait.UntilAsync(async () => (await calls.AskAsync("slow-queries"))["rows"]!.AsArray().Count == 2);

        await Tab.GotoAsync(fleet.Url("east1") + "#/maps");
        await Expect(Rows("Slow queries")).ToContainTextAsync(["Where(x == ?)AddIndex("]);
        await Expect(Rows("Slow queries").Locator("td.number")).ToHaveTextAsync(["1,001", "0", "2"]);
        await Rows("Slow queries").Locator("a").ClickAsync();
        await Expect(Link("Browse 1,001 records")).ToBeVisibleAsync();
        await Expect(Rows("Slow queries")).ToHaveCountAsync(1);
        await CheckAsync();

        await fleet.AddUsersAsync("east1");
        Assert.That(await calls.StatusAsync("slow-queries"), Is.EqualTo(HttpStatusCode.Unauthorized));
        await calls.LogInAsync("ann");
        Assert.That((await calls.AskAsync("slow-queries"))["rows"]!.AsArray(), Is.Empty);
    }

    [Test]
    public async Task A_user_sees_only_the_maps_and_subscriptions_that_the_roles_cover()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        ILoomReplica store = fleet.Store("east1");
        await Shop.AddAsync(store, "app/customers");
        await Shop.AddAsync(store, "secret");
        await fleet.AddUsersAsync("east1");
        await GrantAsync("secret/r/b");
        using Calls calls = new(fleet.Url("east1"));
        Assert.That(await calls.StatusAsync("maps"), Is.EqualTo(HttpStatusCode.Unauthorized));
        Assert.That(await calls.StatusAsync("map", Named("secret")), Is.EqualTo(HttpStatusCode.Unauthorized));

        await calls.LogInAsync("ann");
        Assert.That(await calls.StatusAsync("map", Named("secret")), Is.EqualTo(HttpStatusCode.Forbidden));
        Assert.That(await calls.StatusAsync("map", Named("missing")), Is.EqualTo(HttpStatusCode.Forbidden));
        Assert.That(await calls.StatusAsync("map", Named("app/missing")), Is.EqualTo(HttpStatusCode.NotFound));
        await Tab.GotoAsync(fleet.Url("east1") + "#/maps");
        await LogInAsync("ann");
        await Expect(Rows("Maps")).ToHaveTextAsync(["app/customers2storedemail builtplan built–"]);

        await GrantAsync("loom/subscriptions/");
        await Link("app/customers").ClickAsync();
        await Expect(Rows("Subscriptions")).ToHaveCountAsync(1);
        await Expect(View).Not.ToContainTextAsync("secret");

        static string Named(string map) => $$"""{"name":"{{Calls.Base64(map)}}"}""";

        async Task GrantAsync(string prefix) =>
            await store.Auth.GrantPermissionAsync("app", new Permission(PermissionKind.Read, KeyRange.Prefix(prefix)));
    }
}
