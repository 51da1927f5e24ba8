using System.Collections.Concurrent;
using Loom.Page.Tests.Support;
using Loom.TestSupport;
using Microsoft.Playwright;
using NUnit.Framework;

namespace Loom.Page.Tests;

/// <summary>Goal: the node that is shipped has the whole page in it, and its first view is small.</summary>
[TestFixture]
internal sealed class NodeTests : BrowserTest
{
    [Test]
    public async Task The_first_view_has_at_most_100_KB_and_every_view_is_served()
    {
        using ProcessCluster node = new(["default"]);
        await node.StartAsync();
        string url = node.Members[0].ClientUrl;

        using Calls gateway = new(url);
        (await gateway.SendAsync(HttpMethod.Post, "/v3/kv/put", """{"key":"aw==","value":"dg=="}""")).Dispose();
        ConcurrentQueue<IRequest> requests = [];
        Tab.Request += (_, request) => requests.Enqueue(request);

        await Tab.GotoAsync(url + "/loom");
        await Expect(Group("Events")).ToBeVisibleAsync();

        // Before compression, which a proxy may take away. The stream counts with one frame.
        using Calls calls = new(url + "/loom");
        using StreamReader stream = await calls.StreamAsync();
        long bytes = (await stream.ReadLineAsync())!.Length;
        foreach (IRequest request in requests.DistinctBy(request => request.Url))
        {
            Assert.That(request.Url, Does.StartWith(url + "/loom"));
            if (!request.Url.EndsWith("/stream", StringComparison.Ordinal))
            {
                using HttpResponseMessage again = await gateway.SendAsync(
                    new(request.Method),
                    request.Url[url.Length..],
                    request.PostData
                );
                bytes += (await again.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync()).Length;
            }
        }

        await TestContext.Out.WriteLineAsync($"The first view has {bytes} bytes.");
        Assert.That(bytes, Is.InRange(20_000, 100_000));

        (string View, string Text)[] views =
        [
            ("Jobs", "There is no queue."),
            ("Locks", "No lock is held."),
            ("Leases", "There is no lease."),
            ("Watches", "No watch is open."),
            ("Events", "What happened"),
            ("Doctor", "1 of 1 member examined"),
            ("Keys", "1 key"),
            ("k", "Value at revision 2"),
            ("Members", "Client URLs"),
        ];
        foreach ((string view, string text) in views)
        {
            await Link(view).ClickAsync();
            await Expect(View).ToContainTextAsync(text);
        }
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_member_counts_its_observers_and_an_observer_calls_no_member_down()
    {
        using ProcessCluster node = new(["east1@east"]);
        await node.StartAsync();
        MemberProcess member = node.Members[0];
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        using WatchedProcess observer = NodeProgram.Serve(
            node.Root,
            [
                "--observer",
                "--seeds",
                member.PeerUrl,
                "--listen-client-urls",
                url,
                "--data-dir",
                "observers",
                "--initial-cluster-token",
                ProcessCluster.Token,
                "--exit-with-stdin",
            ]
        );
        await observer.WaitUntilReadyAsync();
        using Calls gateway = new(member.ClientUrl);
        (await gateway.SendAsync(HttpMethod.Post, "/v3/kv/put", """{"key":"aw==","value":"dg=="}""")).Dispose();

        await Tab.GotoAsync(member.ClientUrl + "/loom");
        await Expect(View).ToContainTextAsync("in 1 datacenter; 1 observer");

        await Tab.GotoAsync(url + "/loom");
        await Expect(View).ToContainTextAsync("east1 feeds this observer.");
        await Expect(Rows("Members in east")).ToContainTextAsync("not asked");
        await Expect(Link("east1")).ToHaveAttributeAsync("href", member.ClientUrl + "/loom");
        foreach (
            (string view, string text) in ((string, string)[])
                [
                    ("Jobs", "There is no queue."),
                    ("Locks", "No lock is held."),
                    ("Doctor", "An observer cannot examine the members."),
                    ("Keys", "1 key"),
                    ("Members", "Client URLs"),
                ]
        )
        {
            await Link(view).ClickAsync();
            await Expect(View).ToContainTextAsync(text);
        }
    }
}
