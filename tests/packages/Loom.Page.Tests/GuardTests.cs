using System.Net;
using System.Text.Json.Nodes;
using Loom.Page.Tests.Support;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Playwright;
using NUnit.Framework;

namespace Loom.Page.Tests;

/// <summary>Goal: no other site gets at the page, its calls have bounds, and it can be turned off.</summary>
[TestFixture]
internal sealed class GuardTests : BrowserTest
{
    [Test]
    public async Task An_application_serves_only_its_own_page_under_names_that_it_knows()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind
        {
            Page = page => page.Hosts.Add("known.test"),
        }.StartClusterAsync("east1");
        await CheckGuardAsync(fleet.Url("east1"));
    }

    [Test]
    public async Task A_node_does_so_too_although_its_api_is_open_to_every_origin()
    {
        using ProcessCluster node = new(["default"]);
        await node.StartAsync("--cors=*", "--host-whitelist=*,known.test");
        string url = node.Members[0].ClientUrl;
        await CheckGuardAsync(url + "/loom");
    }

    [Test]
    public async Task The_page_can_be_turned_off()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind
        {
            Page = page => page.Enabled = false,
        }.StartClusterAsync("east1");
        using ProcessCluster node = new(["default"]);
        await node.StartAsync("--enable-dashboard=false");
        string url = node.Members[0].ClientUrl;
        foreach (string page in (string[])[fleet.Url("east1"), url + "/loom"])
        {
            using Calls calls = new(page);
            using HttpResponseMessage document = await calls.SendAsync(HttpMethod.Get, "");
            Assert.That(document.StatusCode, Is.EqualTo(HttpStatusCode.NotFound));
            Assert.That(await calls.StatusAsync("keys"), Is.Not.EqualTo(HttpStatusCode.OK));
        }
    }

    [Test]
    public async Task Wrong_calls_are_refused_and_a_hundred_streams_share_their_frames()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        using Calls calls = new(fleet.Url("east1"));
        foreach (string body in (string[])["[]", "{", """{"key":5}""", """{"key":"?"}""", "{}"])
        {
            Assert.That(await calls.StatusAsync("value", body), Is.EqualTo(HttpStatusCode.BadRequest), body);
        }

        Assert.That(await calls.StatusAsync("login", '"' + new string('a', 200_000)), Is.EqualTo((HttpStatusCode)413));

        StreamReader[] streams = await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => calls.StreamAsync()));
        Assert.That(await calls.StatusAsync("stream"), Is.EqualTo(HttpStatusCode.TooManyRequests));

        // A report says when it was taken. Streams with a sampler each would have a hundred times between them.
        JsonNode?[] frames = [];
        await Wait.UntilAsync(async () =>
        {
            frames = await Task.WhenAll(streams.Select(Calls.NextAsync));
            return frames.All(frame => frame!["members"]![0]!["report"] is not null);
        });
        double[] times =
        [
            .. frames.Select(frame => (double)frame!["members"]![0]!["report"]!["activity"]!["up_seconds"]!),
        ];
        Assert.That(times.Distinct().Count(), Is.LessThanOrEqualTo(3 + times.Max() - times.Min()));

        Array.ForEach(streams, stream => stream.Dispose());
        await Wait.UntilAsync(async () => await calls.StatusAsync("stream") == HttpStatusCode.OK);
    }

    [Test]
    public async Task No_user_takes_the_streams_of_root()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind().StartClusterAsync("east1");
        await fleet.AddUsersAsync("east1");
        using Calls calls = new(fleet.Url("east1"));
        List<StreamReader> streams = [];
        foreach (string user in (string[])["u1", "u2", "u3", "u4", "u5"])
        {
            await fleet.Store("east1").Auth.AddUserAsync(user, DashboardCalls.Password);
            await calls.LogInAsync(user);
            streams.AddRange(
                await Task.WhenAll(Enumerable.Range(0, user == "u5" ? 0 : 20).Select(_ => calls.StreamAsync()))
            );
            Assert.That(await calls.StatusAsync("stream"), Is.EqualTo(HttpStatusCode.TooManyRequests), user);
        }

        await calls.LogInAsync("root");
        Assert.That(await calls.StatusAsync("stream"), Is.EqualTo(HttpStatusCode.OK));
        streams.ForEach(stream => stream.Dispose());
    }

    private async Task CheckGuardAsync(string page)
    {
        string Under(string host) => page.Replace("127.0.0.1", host, StringComparison.Ordinal);
        (string Name, string Value, int Status)[] headers =
        [
            ("Origin", new Uri(page).GetLeftPart(UriPartial.Authority), 200),
            ("Origin", "http://other.test", 403),
            ("Origin", "http://127.0.0.1:1", 403),
            ("Origin", "null", 403),
            ("Sec-Fetch-Site", "same-site", 403),
            ("Sec-Fetch-Site", "cross-site", 403),
            ("x-loom-page", "", 403),
            ("Host", "other.test", 421),
            ("Host", "localhost:1", 200),
        ];
        foreach ((string name, string value, int status) in headers)
        {
            using Calls calls = new(page) { Headers = { [name] = value } };
            Assert.That((int)await calls.StatusAsync("keys"), Is.EqualTo(status), $"{name}: {value}");
        }

        using Calls asking = new(page) { Headers = { ["Origin"] = "http://other.test" } };
        using HttpResponseMessage preflight = await asking.SendAsync(HttpMethod.Options, "/api/keys");
        Assert.That(preflight.Headers.Contains("Access-Control-Allow-Origin"), Is.False);

        Assert.That((await Tab.GotoAsync(Under("other.test")))!.Status, Is.EqualTo(421));
        IResponse? known = await Tab.GotoAsync(Under("known.test"));
        await Expect(View.Locator(".tiles")).ToContainTextAsync("1 of 1");
        Assert.That(
            known!.Headers["content-security-policy"],
            Does.StartWith("default-src 'none'; script-src 'self';").And.Contain("frame-ancestors 'none'")
        );
    }
}
