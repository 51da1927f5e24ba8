using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Loom.Page.Tests.Support;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Playwright;
using NUnit.Framework;

namespace Loom.Page.Tests;

/// <summary>Goal: a page that is opened afterwards shows what happened before, and what the doctor finds.</summary>
[TestFixture]
internal sealed class PastAndDoctorTests : BrowserTest
{
    [Test]
    public async Task The_charts_show_writes_from_before_the_page_and_name_a_member_that_is_missing()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync(
            "east1",
            "west2"
        );
        for (int i = 0; i < 20; i++)
        {
            await fleet.Store("west2").PutAsync(DashboardCalls.Bytes("k"), DashboardCalls.Bytes("v"));
        }

        // Only a write gives a latency, and there is none from here on.
        ILocator latency = View.Locator(".chart").Last.Locator(".plot .line");
        await Tab.GotoAsync(fleet.Url("east1"));
        await Expect(latency.Last).ToHaveAttributeAsync("d", new Regex("^M"));
        await Link("24 hours").ClickAsync();
        await Expect(View.Locator(".times").Last).ToHaveTextAsync("24 h ago12 h agonow");
        await Expect(latency.Last).ToHaveAttributeAsync("d", new Regex(@"^M(99|100)\."));

        using Calls calls = new(fleet.Url("east1"));
        JsonNode day = await calls.AskAsync("charts", """{"seconds":86400}""");
        Assert.That(
            day["datacenters"]!.AsArray().Select(one => (string?)one!["name"]),
            Is.EquivalentTo((string[])["east", "west"])
        );
        Assert.That(await calls.StatusAsync("charts", """{"seconds":86401}"""), Is.EqualTo(HttpStatusCode.BadRequest));

        await fleet.StopAsync("west2");
        await Link("1 hour").ClickAsync();
        await Expect(View).ToContainTextAsync("The charts lack earlier data from west2.");
    }

    [Test]
    public async Task Root_sees_findings_backups_and_certificates_and_all_pages_share_one_examination()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind
        {
            Store = Ailments.Give,
        }.StartClusterAsync("east1", "west2");
        await Ailments.SettleAsync(fleet, "east1", "west2");
        await fleet.AddUsersAsync("east1");
        await Tab.GotoAsync(fleet.Url("east1") + "#/doctor");
        await LogInAsync("root");
        await Expect(Rows("Findings", "certificate-expiring")).ToContainTextAsync("The peer certificate of east1");
        await Expect(Rows("Findings", "backup-fails")).ToContainTextAsync("loom backup save FILE");
        await Expect(Rows("Backups", "east1archived")).ToContainTextAsync(new Regex(@"\d m?seast1no.*backups"));
        await Expect(Rows("Backups", "west2failing")).ToBeVisibleAsync();
        await Expect(Rows("Certificates", "east1peer certificaterenew it")).ToContainTextAsync("10 dCN=east1");
        await Expect(Rows("Certificates", "west2peer certificatevalid")).ToBeVisibleAsync();
        await CheckAsync();
        await Tab.EmulateMediaAsync(new() { ColorScheme = ColorScheme.Dark });
        await Tab.SetViewportSizeAsync(360, 800);
        await CheckAsync();

        using Calls calls = new(fleet.Url("east1"));
        await calls.LogInAsync("root");
        long began = Stopwatch.GetTimestamp();
        HashSet<long> examinations = [];
        for (int i = 0; i < 10; i++)
        {
            examinations.Add((long)(await calls.AskAsync("doctor"))["time"]!);
        }

        Assert.That(
            examinations,
            Has.Count.LessThanOrEqualTo(2 + (int)(Stopwatch.GetElapsedTime(began).TotalSeconds / 30))
        );
    }
}
