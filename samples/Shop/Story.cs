using System.Collections.Concurrent;
using System.Net;
using Loom;
using Loom.Jobs;
using static LoomSamples.Launcher;

namespace LoomSamples;

/// <summary>Customers order more apples than there are. Meanwhile the leader is killed. Then the books must be right.</summary>
internal static class Story
{
    private const int Apples = 300;
    private const int Orders = 320;
    private const int Customers = 8;
    private const int KillAfter = 100;

    public static async Task TellAsync(Fleet fleet)
    {
        string haproxy = Programs.Haproxy();
        await fleet.StartAsync();
        string shop = Haproxy.Start(haproxy, fleet);
        await fleet.PutAsync($"{shop}/stock/apple", new Stock(Apples));
        Say(
            $"HAProxy is at {shop}. The shop has {Apples} apples. {Customers} customers send {Orders} orders for one each."
        );

        Server leader = await fleet.FindAsync("/lb/leader");
        Guid[] accepted = await OrderAsync(fleet, shop, leader);
        Check(accepted.Length == Apples, $"The shop accepted {accepted.Length} orders, and refused the rest.");

        (HttpStatusCode again, _) = await fleet.SendAsync(HttpMethod.Put, $"{shop}/orders/{accepted[0]}", Apple(0));
        Check(again == HttpStatusCode.OK, "An accepted order that is sent again is still accepted.");

        Say($"{leader} starts again.");
        await fleet.StartAsync(leader);
        foreach (Server server in fleet.Servers)
        {
            LoomRecord<Guid, Order>[] orders = await fleet.GetAsync<LoomRecord<Guid, Order>[]>($"{server.Url}/orders");
            Stock stock = await fleet.GetAsync<Stock>($"{server.Url}/stock/apple");
            Check(
                orders.Select(order => order.Key).ToHashSet().SetEquals(accepted) && stock.Count == 0,
                $"{server} has every accepted order and no other, and no apple is left."
            );
        }

        JobInfo[] mails = await fleet.GetAsync<JobInfo[]>($"{shop}/mails", all =>
            all.All(job => job.State == JobState.Done)
        );
        Check(mails.Length == accepted.Length, $"{mails.Length} mail jobs are done: one for each order.");

        // An operator would use etcdctl or loom. This is the same API as JSON, where bytes are Base64.
        (_, string range) = await fleet.SendAsync(
            HttpMethod.Post,
            $"{leader.LoomUrl}/v3/kv/range",
            new { key = "stock/r/apple"u8.ToArray() }
        );
        Check(
            range.Contains(Convert.ToBase64String("""{"Count":0}"""u8)),
            $"etcd's API at {leader.LoomUrl} shows the same stock."
        );
    }

    private static async Task<Guid[]> OrderAsync(Fleet fleet, string shop, Server victim)
    {
        ConcurrentBag<Guid> accepted = [];
        int answered = 0;
        int earlierRepeats = fleet.Repeats;
        await Parallel.ForAsync(
            0,
            Orders,
            new ParallelOptions { MaxDegreeOfParallelism = Customers },
            async (number, _) =>
            {
                // Every tenth customer clicks twice.
                Guid id = Guid.NewGuid();
                (HttpStatusCode Status, string Body)[] responses = await Task.WhenAll(
                    Enumerable
                        .Range(0, number % 10 == 0 ? 2 : 1)
                        .Select(_ => fleet.SendAsync(HttpMethod.Put, $"{shop}/orders/{id}", Apple(number)))
                );
                if (responses.Any(response => response.Status is HttpStatusCode.Created or HttpStatusCode.OK))
                {
                    accepted.Add(id);
                }

                if (Interlocked.Increment(ref answered) == KillAfter)
                {
                    victim.Kill();
                    Say($"kill -9 {victim}, the leader, after {KillAfter} orders. The customers go on.");
                }
            }
        );
        Say($"All orders have an answer. Requests that failed and were repeated: {fleet.Repeats - earlierRepeats}.");
        return [.. accepted];
    }

    private static Order Apple(int number) => new($"customer {number % Customers}", "apple", 1);
}
