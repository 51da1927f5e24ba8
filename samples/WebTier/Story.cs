using static LoomSamples.Launcher;

namespace LoomSamples;

/// <summary>
/// Three members hold the data. A web tier of observers grows, is deployed anew, loses a source and shrinks.
/// Customers use it all the time.
/// </summary>
internal static class Story
{
    public static async Task TellAsync(Fleet fleet)
    {
        string program = Programs.Haproxy();
        await fleet.StartAsync();
        Haproxy balancer = new(program, fleet);
        await fleet.SendAsync(HttpMethod.Get, $"{balancer.Url}/balancer");
        Queue<Server> tier = [];
        int started = 0;
        await GrowAsync(2);
        using Customers customers = new(balancer.Url);
        Say($"HAProxy is at {balancer.Url}. Customers fill their carts, and never repeat a request.");

        await GrowAsync(2);
        await customers.ContinueAsync(fleet);
        Say("A deployment replaces every web server, two at a time.");
        for (int left = tier.Count; left > 0; left -= 2)
        {
            await GrowAsync(2);
            await ShrinkAsync(2);
            await customers.ContinueAsync(fleet);
        }

        Server leader = await fleet.FindAsync("/lb/leader");
        leader.Kill();
        Say($"kill -9 {leader}, the leader. The web servers of its datacenter take another source.");
        await customers.ContinueAsync(fleet);
        await ShrinkAsync(3);
        await customers.ContinueAsync(fleet);

        int requests = await customers.StopAsync();
        Check(requests > 0, $"None of {requests} requests failed, and each read showed every added item once.");
        string[] members = await fleet.GetAsync<string[]>($"{balancer.Url}/members");
        Check(members.Length == 3, $"{started} web servers have run, and the cluster still has three members.");

        async Task GrowAsync(int count)
        {
            foreach (Server server in await Task.WhenAll(Enumerable.Range(0, count).Select(_ => StartAsync())))
            {
                await balancer.AddAsync(server);
                tier.Enqueue(server);
                Say($"{server} is ready, and gets requests. Web servers: {tier.Count}.");
            }
        }

        Task<Server> StartAsync() => fleet.StartObserverAsync(datacenter: fleet.Servers[started++ % 3].Name);

        async Task ShrinkAsync(int count)
        {
            for (; count > 0; count--)
            {
                Server oldest = tier.Dequeue();
                await balancer.RemoveAsync(oldest);
                await oldest.StopAsync();
                Check(
                    Directory.GetFileSystemEntries(fleet.DirectoryOf(oldest)).Length == 0,
                    $"{oldest} has stopped, and left no file. Web servers: {tier.Count}."
                );
            }
        }
    }
}
