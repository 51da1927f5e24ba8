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
        await Expect(Rows("Subscriptions")).ToContainTextAsync("the member 'Language'");
        await Expect(Rows("Updates")).ToContainTextAsync("fillfailed1 of 2");
        await CheckAsync();

        await Tab.GetByLabel("Indexed value").FillAsync("zoe@example.com");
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
