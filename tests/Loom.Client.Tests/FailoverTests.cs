using Loom.TestSupport;
using static Loom.Client.Tests.Support.Steps;

namespace Loom.Client.Tests;

/// <summary>Goal: no call fails and no event is lost or repeated while servers freeze, die and move. Method: three processes.</summary>
internal sealed class FailoverTests
{
    [Test]
    [Category(Tier.Slow)]
    public Task A_client_leaves_a_frozen_server_and_then_a_killed_one() =>
        UnderLoadAsync(
            async (cluster, client) =>
            {
                cluster["west1"].Pause();
                string next = await UntilAtAsync(client, name => name != "west1");
                cluster["west1"].Resume();
                cluster[next].Kill();
                await UntilAtAsync(client, name => name != next);
            }
        );

    [Test]
    [Category(Tier.Full)]
    public Task A_client_comes_home_to_a_member_that_has_a_new_address() =>
        UnderLoadAsync(
            async (cluster, client) =>
            {
                await cluster["west1"].TerminateAsync();
                await UntilAtAsync(client, name => name != "west1");
                cluster.Start("west1", "--listen-client-urls", $"http://127.0.0.1:{FreePorts.Take()}");
                await UntilAtAsync(client, name => name == "west1");
            }
        );

    /// <summary>The client has only the endpoint in the east, and has moved to the west when the faults begin.</summary>
    private static async Task UnderLoadAsync(Func<ProcessCluster, LoomClient, Task> faults)
    {
        using ProcessCluster cluster = new(["east1@east", "west1@west", "south1@south"]);
        await cluster.StartAsync();
        LoomClientOptions options = new() { Endpoints = [cluster["east1"].Endpoint], RequestTimeout = Wait.Timeout };
        await using (LoomClient probe = new(options))
        {
            await probe.GetInfoAsync();
            await Wait.UntilAsync(() => probe.Calls.Shared.Servers.Server?.Members.Count == 3);
        }

        options.Datacenter = "west";
        await using LoomClient client = new(options);
        await UntilAtAsync(client, name => name == "west1");
        Task<List<WatchEvent>> watched = Events(client.WatchAsync("n"))
            .TakeWhile(one => one.Kind == WatchEventKind.Put)
            .ToListAsync()
            .AsTask();
        using CancellationTokenSource stop = new();
        Task<long> counted = CountAsync(client, stop.Token);
        Task batched = CountInBatchesAsync(client, stop.Token);
        await Wait.UntilAsync(async () => await client.GetAsync<long>("n") > 1);

        await faults(cluster, client);

        await stop.CancelAsync();
        long count = await counted;
        await batched;
        await client.DeleteAsync("n");
        List<WatchEvent> events = await watched.WaitAsync(Wait.Timeout);
        Assert.That(
            events.Select(one => (Text(one.KeyValue.Value), one.KeyValue.Version)),
            Is.EqualTo(Enumerable.Range(1, (int)count).Select(i => ($"{i}", (long)i)))
        );
    }

    /// <summary>Writes 1, 2, 3 and so on, and reads each number back from the server's own replica.</summary>
    private static async Task<long> CountAsync(LoomClient client, CancellationToken stop)
    {
        for (long count = 1; ; count++)
        {
            await client.PutAsync("n", count, CancellationToken.None);
            Assert.That(
                await client.GetAsync<long>("n", ReadConsistency.Local, CancellationToken.None),
                Is.EqualTo(count)
            );
            if (stop.IsCancellationRequested)
            {
                return count;
            }

            await Task.Delay(10, CancellationToken.None);
        }
    }

    /// <summary>Puts eight keys at once, so that the calls share requests. A put that applied twice shows in a version.</summary>
    private static async Task CountInBatchesAsync(LoomClient client, CancellationToken stop)
    {
        string[] keys = [.. Enumerable.Range(0, 8).Select(number => $"batched/{number}")];
        for (long round = 1; !stop.IsCancellationRequested; round++)
        {
            await Task.WhenAll(keys.Select(key => client.PutAsync(key, "1", CancellationToken.None)));
            KeyValue?[] pairs = await Task.WhenAll(
                keys.Select(key => client.GetAsync(key, ReadConsistency.Local, CancellationToken.None).AsTask())
            );
            Assert.That(pairs.Select(pair => pair?.Version), Is.All.EqualTo(round));
        }
    }

    /// <summary>Each datacenter has one member, whose name ends in 1.</summary>
    private static Task<string> UntilAtAsync(LoomClient client, Func<string, bool> isGood) =>
        Wait.UntilAsync(
            async () => await DatacenterOfServerAsync(client) is [_, ..] datacenter ? datacenter + "1" : "",
            isGood
        );
}
