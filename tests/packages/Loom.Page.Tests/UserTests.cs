using System.Net;
using System.Text.Json.Nodes;
using Loom.Page.Tests.Support;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using NUnit.Framework;
using static Loom.Page.Tests.Support.Calls;

namespace Loom.Page.Tests;

/// <summary>Goal: a member sends a user only what the user's roles allow at that moment.</summary>
[TestFixture]
internal sealed class UserTests : BrowserTest
{
    private static readonly string Secret = $$"""
        {"key":"{{Base64("secret/config")}}","queue":"mail","state":"running","user":"root","kind":"remove","id":"1"}
        """;

    [Test]
    public async Task A_filter_needs_the_right_to_read_all_records_of_its_map()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        ILoomReplica store = fleet.Store("east1");
        foreach (string name in (string[])["app/words", "secret"])
        {
            LoomMap<string, string> map = new(store, name);
            map.AddIndex("itself", word => word);
            await map.PutAsync("a", "word");
        }

        await fleet.AddUsersAsync("east1");
        await store.Auth.GrantPermissionAsync(
            "app",
            new Permission(PermissionKind.Read, KeyRange.Prefix("secret/r/b"))
        );
        using Calls calls = new(fleet.Url("east1"));
        await calls.LogInAsync("ann");

        Assert.That(await calls.StatusAsync("find", Search("app/words/r/")), Is.EqualTo(HttpStatusCode.OK));
        Assert.That(await calls.StatusAsync("find", Search("secret/r/b")), Is.EqualTo(HttpStatusCode.Forbidden));

        static string Search(string prefix) => $$"""{"prefix":"{{Base64(prefix)}}","where":"_ == 'word'"}""";
    }

    [Test]
    public async Task Each_call_refuses_a_stranger_and_leaves_out_what_a_user_may_not_read()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        await using Sample sample = await Sample.AddAsync(fleet.Store("east1"));
        await fleet.AddUsersAsync("east1");
        using Calls calls = new(fleet.Url("east1"));
        string[] refused =
        [
            "keys",
            "value",
            "history",
            "queues",
            "jobs",
            "schedules",
            "workers",
            "job",
            "steer",
            "events",
            "doctor",
            "grants",
            "change",
            "transfer",
            "set",
        ];
        foreach (
            string call in (string[])[.. refused, "stream", "ping", "leases", "locks", "watches", "settings", "charts"]
        )
        {
            Assert.That(await calls.StatusAsync(call, Secret), Is.EqualTo(HttpStatusCode.Unauthorized), call);
        }

        await calls.LogInAsync("ann");
        foreach (string call in refused)
        {
            Assert.That(await calls.StatusAsync(call, Secret), Is.EqualTo(HttpStatusCode.Forbidden), call);
        }

        Assert.That(await calls.StatusAsync("charts", """{"seconds":3600}"""), Is.EqualTo(HttpStatusCode.OK));

        async Task<string[]> ColumnAsync(string call, Func<JsonNode, string> cell) =>
            [.. (await calls.AskAsync(call))["rows"]!.AsArray().Select(row => cell(row!))];
        Assert.That(await ColumnAsync("watches", row => $"{row["start"]}"), Is.EqualTo((string[])[Base64("app/")]));
        Assert.That(await ColumnAsync("locks", row => $"{row["name"]}"), Is.EqualTo((string[])[Base64("app/lock")]));
        Assert.That(
            await ColumnAsync("leases", row => $"{row["keyCount"]} {string.Join(' ', row["keys"]!.AsArray())}"),
            Is.EquivalentTo((string[])[$"1 {Base64("app/lock/a1")}", $"1 {Base64("app/lock/a2")}"])
        );
    }

    [Test]
    public async Task A_user_gets_only_the_fields_of_a_report_that_the_page_shows()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        await fleet.AddUsersAsync("east1");
        using Calls calls = new(fleet.Url("east1"));
        await calls.LogInAsync("ann");
        using StreamReader stream = await calls.StreamAsync();
        JsonNode? report;
        do
        {
            report = (await NextAsync(stream))!["members"]![0]!["report"];
        } while (report is null);

        Assert.That(
            string.Join(' ', report.AsObject().Select(field => field.Key)),
            Is.EqualTo(
                "role commit_index applied_index disk_free_bytes holds_read_lease observers copy "
                    + "autopilot activity version members"
            )
        );
    }

    [Test]
    public async Task An_open_stream_loses_what_a_revoked_role_allowed_and_ends_with_its_user()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        await using Sample sample = await Sample.AddAsync(fleet.Store("east1"));
        await fleet.AddUsersAsync("east1");
        ILoomAuth auth = fleet.Store("east1").Auth;
        await auth.GrantRoleAsync("ann", "root");
        using Calls calls = new(fleet.Url("east1"));
        await calls.LogInAsync("ann");
        using StreamReader stream = await calls.StreamAsync();
        Assert.That((int?)(await NextAsync(stream))!["workers"]!["east1@east"], Is.EqualTo(1));

        // The first frame that has this revision was made after the role was gone.
        await auth.RevokeRoleAsync("ann", "root");
        Revision after = await fleet.Store("east1").PutAsync(DashboardCalls.Bytes("mark"), default);
        JsonNode? frame;
        do
        {
            frame = await NextAsync(stream);
        } while ((long)frame!["revision"]! < after.Number);

        Assert.That((frame["workers"], frame["root"]), Is.EqualTo(((JsonNode?)null, (JsonNode?)null)));

        await auth.DeleteUserAsync("ann");
        after = await fleet.Store("east1").PutAsync(DashboardCalls.Bytes("mark"), default);
        while ((frame = await NextAsync(stream)) is not null)
        {
            Assert.That((long)frame["revision"]!, Is.LessThan(after.Number));
        }
    }

    [Test]
    public async Task An_open_page_asks_for_a_login_and_clears_what_its_user_may_see_no_more()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        await fleet.Store("east1").PutAsync(DashboardCalls.Bytes("app/config"), DashboardCalls.Bytes("the value"));
        await Tab.GotoAsync(fleet.Url("east1") + "#/members");
        await Expect(Button("Add a member")).ToBeVisibleAsync();

        await fleet.AddUsersAsync("east1");
        await LogInAsync("ann");
        await Expect(Rows("Members")).ToHaveCountAsync(1);
        await Expect(View.Locator("button")).ToHaveCountAsync(0);
        await Link("Keys").ClickAsync();
        await Link("app/*").ClickAsync();
        await Expect(Rows("Keys")).ToContainTextAsync("the value");

        await fleet.Store("east1").Auth.RevokeRoleAsync("ann", "app");
        await Expect(View).ToContainTextAsync("Your roles do not allow");
        await Expect(View).Not.ToContainTextAsync("the value");

        await fleet.Store("east1").Auth.ChangePasswordAsync("ann", "another");
        await Expect(View).ToContainTextAsync("Your login has ended");
        await LogInAsync("root");
        await Button("Log out").ClickAsync();
        await Expect(Button("Log in")).ToBeVisibleAsync();
    }

    [Test]
    public async Task An_open_page_shows_the_login_without_fetching_a_script()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        await Tab.GotoAsync(fleet.Url("east1") + "#/members");
        await Expect(Button("Add a member")).ToBeVisibleAsync();

        // As if the member went away just after it has refused the page.
        await Tab.RouteAsync("**/*.js", route => route.AbortAsync());
        await fleet.AddUsersAsync("east1");

        await Expect(Button("Log in")).ToBeVisibleAsync();
    }
}
