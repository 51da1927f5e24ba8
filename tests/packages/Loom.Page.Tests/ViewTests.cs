using Loom.Page.Tests.Support;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Playwright;
using NUnit.Framework;

namespace Loom.Page.Tests;

/// <summary>Goal: each view shows its rows, and works in light and dark, at 360 px, by keyboard and for a screen reader.</summary>
[TestFixture]
internal sealed class ViewTests : BrowserTest
{
    private static readonly (string Address, string Table, string Row)[] Views =
    [
        ("", "Members in east", "east1leaderup01"),
        ("members", "Members", "east1eastleaderup"),
        ("?span=24h", "Members in east", "east1leaderup01"),
        ("settings", "Settings", "quota2GiBall members"),
        ("keys?prefix=YXBwLw==", "Keys", "config{\"rate\":2}10 B2"),
        ("key?key=YXBwL2NvbmZpZw==", "Versions", "{\"rate\":1}"),
        ("jobs", "Jobs", "noweast1@east1 of"),
        ("jobs?queue=provision&state=dead", "Jobs", "cluster-7 undo failed"),
        ("jobs?state=waiting", "Jobs", "later"),
        ("job?queue=provision&id=cluster-7", "Timeline", "networkstepdone"),
        ("locks", "Locks", "app/locka2holder a2"),
        ("leases", "Leases", "app/lock/a1secret/beside"),
        ("watches", "Watches", "east1app/*10"),
        ("events", "Events", "east1"),
    ];

    [TestCase(ColorScheme.Light, 1280, Category = Tier.Full)]
    [TestCase(ColorScheme.Dark, 360)]
    public async Task Every_view_has_its_rows_fits_the_window_and_passes_axe(ColorScheme scheme, int width)
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        await using Sample sample = await Sample.AddAsync(fleet.Store("east1"));
        await fleet.AddUsersAsync("east1");
        await Tab.EmulateMediaAsync(new() { ColorScheme = scheme });
        await Tab.SetViewportSizeAsync(width, 800);
        await Tab.GotoAsync(fleet.Url("east1"));
        await LogInAsync("root", "wrong");
        await Expect(View).ToContainTextAsync("The name or the password is wrong.");
        await CheckAsync();
        await LogInAsync("root");
        await Expect(Button("Log out")).ToBeVisibleAsync();

        foreach ((string address, string table, string row) in Views)
        {
            await Tab.GotoAsync($"{fleet.Url("east1")}#/{address}");
            await Expect(Rows(table, row).First).ToBeVisibleAsync();
            await CheckAsync();
        }

        await Link("Members").ClickAsync();
        await Button("Change east1").ClickAsync();
        await Tab.GetByLabel("Action").SelectOptionAsync("update");
        await Tab.GetByLabel("Peer URLs", new() { Exact = true }).FillAsync("http://127.0.0.1:1");
        await Button("Dry run").ClickAsync();
        await Expect(Tab.Locator("dialog")).ToContainTextAsync("was changed", new() { IgnoreCase = true });
        await CheckAsync();
    }

    [Test]
    public async Task The_keyboard_reaches_a_dialog_and_keeps_its_place_while_the_page_changes()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        await Tab.GotoAsync(fleet.Url("east1"));
        await Expect(View.Locator("h1")).ToBeVisibleAsync();
        await PressAsync("Tab", "Tab", "Tab", "Tab", "Enter");
        await Expect(View.Locator("h1")).ToHaveTextAsync("Members");
        await PressAsync("Tab", "Tab", "Tab");
        await Expect(Button("Change east1")).ToBeFocusedAsync();

        // The row shows how long the member is up, so the next frames change it.
        await Expect(Rows("Members")).Not.ToHaveTextAsync((await Rows("Members").TextContentAsync())!);
        await PressAsync("Enter");
        await Expect(Tab.GetByLabel("Action")).ToBeFocusedAsync();
        await PressAsync("Escape");
        await Expect(Button("Change east1")).ToBeFocusedAsync();

        await Button("Dark").PressAsync("Enter");
        await Tab.ReloadAsync();
        await Expect(Tab.Locator("body")).ToHaveCSSAsync("background-color", "rgb(14, 17, 24)");
    }

    private async Task PressAsync(params string[] keys)
    {
        foreach (string key in keys)
        {
            await Tab.Keyboard.PressAsync(key);
        }
    }
}
