using System.Text.RegularExpressions;
using Loom.Page.Tests.Support;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using NUnit.Framework;

namespace Loom.Page.Tests;

[TestFixture]
internal sealed class ReadLeaseTests : BrowserTest
{
    [Test]
    [Category(Tier.Full)]
    public async Task The_page_shows_the_holder_and_its_share_of_local_reads()
    {
        await using InProcessCluster<WebApplication> fleet = await new DashboardKind
        {
            ReadLeases = true,
        }.StartClusterAsync("east1", "west1", "south1");
        using CancellationTokenSource enough = new();
        Task reading = ReadAsync(fleet.Store("west1"), enough.Token);

        await Tab.GotoAsync(fleet.Url("east1"));
        await Expect(View.Locator(".datacenter .foot").Last)
            .ToHaveTextAsync("Read lease: west1. 100 % of linearizable reads are local.");
        await Link("Members").ClickAsync();
        await Expect(Rows("Read leases", "west1")).ToHaveTextAsync(new Regex(@"^west1held[1-9][\d.]*100 %$"));
        await Expect(Rows("Read leases", "south1")).ToHaveTextAsync(new Regex("^south1(held|none)0–$"));

        await enough.CancelAsync();
        await reading;
    }

    private static async Task ReadAsync(ILoomReplica store, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            // A read may meet an election.
            await Task.WhenAll(store.ReadBarrierAsync(stop).AsTask(), Task.Delay(20, stop))
                .ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
                );
        }
    }
}
