using System.Text.RegularExpressions;
using Loom.Page.Tests.Support;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Playwright;
using NUnit.Framework;

namespace Loom.Page.Tests;

/// <summary>Goal: the page shows a cluster while it loses its datacenters, and changes its members after a dry run.</summary>
[TestFixture]
internal sealed class ClusterTests : BrowserTest
{
    private ILocator Dialog => Tab.GetByRole(AriaRole.Dialog);

    [Test]
    [Category(Tier.Full)]
    public async Task The_page_follows_the_loss_of_one_datacenter_of_the_quorum_and_of_its_own_member()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync(
            "east1",
            "west1",
            "south1"
        );
        await Tab.GotoAsync(fleet.Url("east1"));
        await Expect(View.Locator("h1")).ToHaveTextAsync("You can lose any one datacenter.");
        await Expect(View.Locator(".origin"))
            .ToContainTextAsync($"Cluster {fleet.Store("east1").Status.Raft.ClusterId:x}. History");
        await Expect(View.Locator(".map .link:not(.bad)")).ToHaveCountAsync(3);
        await Expect(View.Locator(".map .leads")).ToHaveCountAsync(1);
        await Expect(Group("Events")).ToBeVisibleAsync();

        // Writes count where they enter, and the page's member learns of them from there.
        using (CancellationTokenSource enough = new())
        {
            Task writing = WriteAsync(fleet.Store("west1"), enough.Token);
            await Expect(View.Locator(".chart").First).ToContainTextAsync(new Regex(@"east 0south 0west [1-9]"));
            await Expect(View.Locator(".chart").Last).ToContainTextAsync(new Regex(@"east –south –west [\d.]+ m?s"));
            await enough.CancelAsync();
            await writing;
        }

        await fleet.Store("west1").Leases.GrantAsync(TimeSpan.FromHours(1), id: new LeaseId(0xabc));
        await fleet.WaitUntilReadyAsync("east1");
        await fleet.StopAsync("south1");
        await Expect(View.Locator("h1")).ToHaveTextAsync("No member in south responds.");
        await Expect(Rows("Members in south")).ToContainTextAsync("down");
        await Expect(View.Locator(".verdict.bad"))
            .ToContainTextAsync("The loss of one more voter can stop all writes.");
        await Expect(View.Locator(".map .link.bad")).ToHaveCountAsync(2);

        await fleet.StopAsync("west1");

        // The same picture as on a member that is cut off from a cluster that works.
        await Expect(View.Locator("h1")).ToHaveTextAsync("east1 hears no other member. They may be working.");
        await Expect(View.Locator(".verdict")).ToContainTextAsync("No quorum");
        await Expect(View.Locator(".verdict")).Not.ToContainTextAsync("loom recover");
        await Expect(Rows("Members in south")).ToContainTextAsync("unknown");
        await Expect(View.Locator(".map .link.plain")).ToHaveTextAsync("unknown");
        await Expect(Link("west1")).ToHaveAttributeAsync("href", fleet.Url("west1"));
        await Tab.ReloadAsync();
        await Link("Leases").ClickAsync();
        await Expect(Rows("Leases")).ToContainTextAsync("abc");
        await Expect(Tab.Locator("main")).ToContainTextAsync("its own data, which may be old");
        await Link("Keys").ClickAsync();
        await Link("counter").ClickAsync();
        await Expect(Group("Value")).ToHaveTextAsync("some");

        await fleet.StopAsync("east1");
        ILocator alert = Tab.GetByRole(AriaRole.Alert);
        await Expect(alert).ToContainTextAsync("east1, which serves this page, does not respond");
        await Expect(Link("west1")).ToHaveAttributeAsync("href", fleet.Url("west1"));
        await Expect(Group("Value")).ToHaveTextAsync("some");

        await fleet.StartAsync("east1");
        await Expect(alert).ToBeEmptyAsync();
    }

    [Test]
    public async Task Each_change_of_the_members_shows_its_dry_run_first()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync(
            "east1",
            "west1",
            "south1",
            "east2"
        );
        ILoomReplica store = fleet.Store("east2");
        LoomMember? Find(string name) => store.Cluster.Members.FirstOrDefault(member => member.Name == name);

        // The page is that of a standby, which never leads: it must ask the leader to hand over.
        await Tab.GotoAsync(fleet.Url("east2") + "#/members");
        await Expect(Rows("Members", "leader")).ToHaveCountAsync(1);
        string next = store.Status.Leader?.Id == Find("west1")!.Id ? "south1" : "west1";
        await ChooseAsync(next, "transfer");
        await TryAsync($"{next}{next[..^1]}voterleader");
        Assert.That(store.Status.Leader?.Id, Is.Not.EqualTo(Find(next)!.Id));
        await ApplyAsync();
        await Expect(Rows("Members", "leader")).ToContainTextAsync(next);

        await Button("Add a member").ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync("north2");
        await Dialog.GetByLabel("Datacenter").FillAsync("north");
        await Dialog.GetByLabel("Role").SelectOptionAsync("standby");
        await Dialog.GetByLabel("Peer URLs", new() { Exact = true }).FillAsync("no URL");
        await TryAsync("would refuse");
        await Dialog.GetByLabel("Peer URLs", new() { Exact = true }).FillAsync("http://127.0.0.1:1");
        await TryAsync("north2north–standby");
        Assert.That(Find("north2"), Is.Null);

        // What was edited must be tried again.
        await Dialog.GetByLabel("Peer URLs", new() { Exact = true }).FillAsync("http://127.0.0.1:2");
        await Expect(Button("Apply")).ToHaveCountAsync(0);
        await TryAsync("Dry run: nothing was changed yet");
        await ApplyAsync("north2@north/standby=http://127.0.0.1:2");

        await ChooseAsync("north2", "update");
        await Dialog.GetByLabel("Peer URLs", new() { Exact = true }).FillAsync("http://127.0.0.1:3");
        await TryAsync("would reach it at http://127.0.0.1:3");
        await ApplyAsync();
        Assert.That(Find("north2")!.PeerUrls, Is.EqualTo((string[])["http://127.0.0.1:3"]));

        await ChooseAsync("north2", "remove");
        await TryAsync("north2northstandbyremoved");
        await ApplyAsync();
        Assert.That(Find("north2"), Is.Null);

        await ChooseAsync("east1", "demote");
        await TryAsync("give a reason");
        await Expect(Button("Apply")).ToHaveCountAsync(0);
        await Dialog.GetByLabel("give a reason").FillAsync("a drill");
        await TryAsync("east1eastvoterstandby");
        await ApplyAsync();
        Assert.That(Find("east1")!.Role, Is.EqualTo(MemberRole.Standby));

        await Expect(Rows("Members", "east1")).ToContainTextAsync("standby");
        await ChooseAsync("east1", "promote");
        await TryAsync("Then: You can lose any one datacenter");
        await ApplyAsync();

        await Expect(Rows("Members", "east1")).ToContainTextAsync("voter");
        await ChooseAsync("east1", "replace");
        await TryAsync("east2eaststandbyvoter");
        await ApplyAsync();
        Assert.That((Find("east1"), Find("east2")!.Role), Is.EqualTo(((LoomMember?)null, MemberRole.Voter)));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_setting_changes_only_after_its_dry_run()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        await Tab.GotoAsync(fleet.Url("east1") + "#/settings");
        await Button("Change quota").ClickAsync();
        await Dialog.GetByLabel("Value").FillAsync("much");
        await TryAsync("'much' is not a value of quota");
        await Dialog.GetByLabel("Value").FillAsync("8GiB");
        await TryAsync("2GiB → 8GiB");
        Assert.That(fleet.Store("east1").Status.QuotaBytes, Is.EqualTo(2L << 30));

        await ApplyAsync();
        await Expect(Rows("Settings", "quota")).ToContainTextAsync("8GiB");
        Assert.That(fleet.Store("east1").Status.QuotaBytes, Is.EqualTo(8L << 30));
    }

    private static async Task WriteAsync(ILoomReplica store, CancellationToken enough)
    {
        while (!enough.IsCancellationRequested)
        {
            await store.PutAsync(
                DashboardCalls.Bytes("counter"),
                DashboardCalls.Bytes("some"),
                LeaseId.None,
                CancellationToken.None
            );
            await Task.Delay(20, CancellationToken.None);
        }
    }

    private async Task ChooseAsync(string member, string action)
    {
        await Button($"Change {member}").ClickAsync();
        await Dialog.GetByLabel("Action").SelectOptionAsync(action);
    }

    /// <summary>On a busy machine a member may be behind for a moment, and the dry run says so. Then it is repeated.</summary>
    private Task TryAsync(string expected) =>
        Wait.UntilAsync(
            async () =>
            {
                await Button("Dry run").ClickAsync();
                await Expect(Dialog).ToContainTextAsync(new Regex("would refuse|nothing was changed yet"));
                return (await Dialog.TextContentAsync())!.Contains(expected, StringComparison.Ordinal);
            },
            expected
        );

    private async Task ApplyAsync(string expected = "Done.")
    {
        await Wait.UntilAsync(async () =>
        {
            await Button("Apply").ClickAsync();
            await Expect(Dialog.GetByRole(AriaRole.Status)).Not.ToContainTextAsync("Applying");
            if (await Dialog.GetByText("Done.").CountAsync() > 0)
            {
                return true;
            }

            await TryAsync("nothing was changed yet");
            return false;
        });
        await Expect(Dialog).ToContainTextAsync(expected);
        await Button("Close").ClickAsync();
    }
}
