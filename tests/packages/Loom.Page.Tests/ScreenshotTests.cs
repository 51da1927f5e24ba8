using System.Text.RegularExpressions;
using Loom.Page.Tests.Support;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Playwright;
using NUnit.Framework;

namespace Loom.Page.Tests;

/// <summary>Watches <c>loom demo</c> as a person would, and writes the pictures of docs/operate/dashboard.md.</summary>
[TestFixture]
internal sealed class ScreenshotTests : BrowserTest
{
    [Test]
    [Explicit("writes the pictures in docs/images")]
    public async Task The_demo_is_photographed()
    {
        using WatchedProcess demo = new();
        demo.Start(
            NodeProgram.StartInfo(
                NodeProgram.Command(NodeProgram.Today, "demo", "--for", "150s", "--wan", "20ms,40ms,60ms")
            )
        );
        string? Invitation() =>
            demo.Lines.FirstOrDefault(line => line.Contains("in a browser", StringComparison.Ordinal));
        await Wait.UntilAsync(() => Invitation() is not null, () => demo.Tail());
        string url = Regex.Match(Invitation()!, @"http\S+").Value;
        Task charted = Task.Delay(TimeSpan.FromSeconds(38));

        // Before the loss: after it there are five voters until the demo ends.
        await Tab.SetViewportSizeAsync(1280, 720);
        await Tab.GotoAsync(url);
        await Link("Members").ClickAsync();
        await Expect(Rows("Members", "down")).ToHaveCountAsync(0);
        await Expect(Rows("Members", "voterup")).ToHaveCountAsync(2);
        await Rows("Members", "voterup").First.Locator("button").ClickAsync();
        await Button("Dry run").ClickAsync();
        await Expect(Button("Apply")).ToBeVisibleAsync();
        await ShootAsync("page-dry-run");

        await Tab.SetViewportSizeAsync(1280, 900);
        await Tab.GotoAsync(url);
        await charted;
        await ShootAsync("page");

        await Tab.SetViewportSizeAsync(360, 1100);
        await ShootAsync("page-narrow");
        await Tab.SetViewportSizeAsync(1280, 900);

        await Expect(View.Locator(".map .place.bad")).ToHaveCountAsync(1);
        await Expect(View.Locator("h1")).ToContainTextAsync("No member in");
        await Task.Delay(TimeSpan.FromSeconds(8));
        await Tab.EmulateMediaAsync(new() { ColorScheme = ColorScheme.Dark });
        await ShootAsync("page-lost-datacenter");
        await Tab.EmulateMediaAsync(new() { ColorScheme = ColorScheme.Light });

        await Tab.SetViewportSizeAsync(1280, 640);
        using Calls gateway = new(url[..^"/loom".Length]);
        string key = Calls.Base64("config/checkout");
        foreach (
            (int rate, string regions) in ((int, string)[])
                [(50, "\"east\""), (100, "\"east\""), (250, "\"east\",\"west\"")]
        )
        {
            string value = Calls.Base64($$"""{"enabled":true,"ratePerSecond":{{rate}},"regions":[{{regions}}]}""");
            (
                await gateway.SendAsync(HttpMethod.Post, "/v3/kv/put", $$"""{"key":"{{key}}","value":"{{value}}"}""")
            ).Dispose();
        }

        await Tab.GotoAsync($"{url}#/key?key={Uri.EscapeDataString(key)}");
        await Expect(Group("Changes")).ToBeVisibleAsync();
        await Tab.SetViewportSizeAsync(1280, 720);
        await ShootAsync("page-key");

        // The demo then stops its members and deletes their directories.
        await demo.TerminateAsync();
    }

    [Test]
    [Explicit("writes the pictures in docs/images")]
    public async Task Jobs_are_photographed()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        await using Sample sample = await Sample.AddAsync(fleet.Store("east1"));
        await Tab.SetViewportSizeAsync(1280, 900);
        await Tab.GotoAsync(fleet.Url("east1") + "#/jobs?queue=provision&state=dead");
        await Expect(Group("Jobs")).ToBeVisibleAsync();
        await ShootAsync("page-jobs");
        await Tab.SetViewportSizeAsync(1280, 900);
        await Tab.GotoAsync(fleet.Url("east1") + "#/job?queue=provision&id=cluster-7");
        await Expect(Group("Timeline")).ToBeVisibleAsync();
        await ShootAsync("page-timeline");
    }

    [Test]
    [Explicit("writes the pictures in docs/images")]
    public async Task A_map_is_photographed()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        await Shop.AddAsync(fleet.Store("east1"), "customers");
        await Tab.SetViewportSizeAsync(1280, 1040);
        await Tab.GotoAsync(fleet.Url("east1") + "#/maps");
        await Link("customers").ClickAsync();
        await Expect(Group("Shape")).ToBeVisibleAsync();
        await ShootAsync("page-map");
    }

    private Task<byte[]> ShootAsync(string name) =>
        Tab.ScreenshotAsync(
            new()
            {
                Path = Path.Combine(TestRun.Repository, "docs", "images", name + ".png"),
                Caret = ScreenshotCaret.Initial,
            }
        );
}
