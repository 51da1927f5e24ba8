using Loom.TestNodes;
using Loom.TestSupport;
using static Loom.Client.Tests.Support.Steps;

namespace Loom.Client.Tests;

/// <summary>Goal: no asynchronous call of a client blocks a thread, makes more round trips than it needs, or waits too long.</summary>
internal sealed class BurstTests
{
    private readonly string name = Guid.NewGuid().ToString("N");

    // One after the other, their timeouts would take 500 s.
    [Test]
    [Category(Tier.Slow)]
    public async Task In_an_outage_the_calls_of_one_key_time_out_together([Values] bool adds)
    {
        await using LoomClient client = new(
            new() { Endpoints = [$"127.0.0.1:{FreePorts.Take()}"], RequestTimeout = TimeSpan.FromMilliseconds(250) }
        );
        Task Call(int number) =>
            !adds ? client.UpdateAsync<int>("n", n => n + 1)
            : number % 2 == 0 ? client.IncrementAsync("n", 1)
            : client.PutAsync("n", 1);
        Task[] calls = [.. Enumerable.Range(0, 2000).Select(Call)];

        await Task.WhenAll(calls).WaitAsync(Wait.Timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That(
            calls.Select(call => call.Exception?.InnerException),
            Has.All.Matches<Exception?>(error =>
                error is LoomException { IsTransient: true, Outcome: WriteOutcome.NotApplied }
            )
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Each_call_returns_to_its_caller_while_the_server_has_not_responded()
    {
        TestServer server = SharedServers.Follower;
        await using LoomClient client = server.Connect();
        LoomMap<int, int> map = client.Map<int, int>(name + "/burst");
        map.AddIndex("value", value => value);
        await map.PutAsync(-1, -1);
        TaskCompletionSource responds = new(TaskCreationOptions.RunContinuationsAsynchronously);
        server.Gate = responds.Task;
        List<Task> calls = [];
        try
        {
            // One thread makes all calls. The first one that blocked would keep it here.
            await Task.Run(() =>
                {
                    for (int key = 0; key < 200; key++)
                    {
                        calls.Add(map.UpdateAsync(key, old => old + 1));
                    }

                    calls.Add(client.IncrementAsync(name + "/sum", 1));
                    calls.Add(
                        client.CommitAsync(t =>
                        {
                            t.Put(map, 200, 1);
                            t.Delete(map, -1);
                        })
                    );
                    calls.Add(client.CommitAsync(async t => await t.Query(map).CountAsync(value => value == 7)));
                    calls.Add(map.OrderBy(value => value).ToPageAsync(10));
                    calls.Add(client.PutAsync(name + "/brief", 1, TimeSpan.FromHours(1)));
                    calls.Add(FirstAsync(client.WatchAsync(name + "/watched"), 1));
                    calls.Add(client.PutAsync(name + "/watched", 1));
                })
                .WaitAsync(Wait.Timeout);
            Assert.That(calls.Where(call => call.IsCompleted), Is.Empty);
        }
        finally
        {
            responds.SetResult();
        }

        await Task.WhenAll(calls).WaitAsync(Wait.Timeout);
        Assert.That(await map.Where(value => value == 1).ListThroughAsync("value"), Has.Count.EqualTo(201));
        Assert.That(await map.GetRecordAsync(-1), Is.Null);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_page_takes_one_round_trip_also_by_an_index()
    {
        TestServer server = SharedServers.Follower;
        await using LoomClient client = server.Connect();
        LoomMap<int, int> map = client.Map<int, int>(name + "/pages");
        map.AddIndex("backwards", value => value);
        await map.PutAsync(0, 0);
        await Task.WhenAll(Enumerable.Range(1, 119).Select(key => map.PutAsync(key, -key)));

        // The first cursor of a map takes one more request, for its key.
        await map.ToPageAsync(1);

        int before = server.Calls;
        LoomQuery<int> backwards = map.OrderBy(value => value).Select((key, _) => key);
        Page<int> first = await backwards.ToPageAsync(50);
        Page<int> second = await backwards.ToPageAsync(50, first.NextCursor);
        Assert.That(server.Calls - before, Is.EqualTo(2));
        Assert.That(first.Items.Concat(second.Items), Is.EqualTo(Enumerable.Range(20, 100).Reverse()));

        Assert.That((await backwards.ExplainAsync()).IndexName, Is.EqualTo("backwards"));

        before = server.Calls;
        Assert.That((await map.ToPageAsync(50)).Items, Has.Count.EqualTo(50));
        Assert.That(server.Calls - before, Is.EqualTo(1));
    }

    [Test]
    public async Task The_newest_twenty_and_fifty_records_of_one_value_take_one_request_each()
    {
        TestServer server = SharedServers.Follower;
        await using LoomClient client = server.Connect();
        LoomMap<int, int> map = client.Map<int, int>(name + "/lists");
        map.AddIndex("fifty", value => value);
        await client.CommitAsync(t => Enumerable.Range(0, 150).ToList().ForEach(key => t.Put(map, key, key / 50)));

        // The first cursor of a map needs one more request, for the key that encrypts it.
        await map.ToPageAsync(1);
        int before = server.Calls;
        Page<LoomRecord<int, int>> newest = await map.OrderBy(value => value).Reverse().WithKeys().ToPageAsync(20);
        Assert.That(newest.Items.Select(record => record.Key), Is.EqualTo(Enumerable.Range(130, 20).Reverse()));
        Assert.That(server.Calls - before, Is.EqualTo(1));

        before = server.Calls;
        Assert.That(await map.Where(value => value == 1).ToListAsync(), Has.Count.EqualTo(50));
        Assert.That(server.Calls - before, Is.EqualTo(1));
    }

    [Test]
    public async Task A_transfer_takes_one_request_for_each_record_that_it_reads_and_one_for_its_commit()
    {
        TestServer server = SharedServers.Follower;
        await using LoomClient client = server.Connect();
        LoomMap<int, int> map = client.Map<int, int>(name + "/accounts");
        map.AddIndex("balance", balance => balance);
        await map.LoadAsync([0, 1, 2], balance => balance);

        int before = server.Calls;
        await client.CommitAsync(async t =>
        {
            for (int id = 0; id < 3; id++)
            {
                t.Put(map, id, await t.GetAsync(map, id) + 10);
            }
        });

        Assert.That(server.Calls - before, Is.EqualTo(4));
        Assert.That(await map.GetAsync(2), Is.EqualTo(12));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_load_takes_at_most_two_requests_for_a_thousand_records()
    {
        TestServer server = SharedServers.Follower;
        await using LoomClient client = server.Connect();
        LoomMap<int, int> map = client.Map<int, int>(name + "/loaded");
        map.AddIndex("value", value => value);
        await map.PutAsync(0, 0);

        int before = server.Calls;
        await map.LoadAsync(Enumerable.Range(1, 2999), value => value);

        Assert.That(server.Calls - before, Is.AtMost(6));
        Assert.That(await map.CountAsync(), Is.EqualTo(3000));
    }

    [Test]
    public async Task A_put_after_a_read_keeps_unknown_members_without_another_request()
    {
        TestServer server = SharedServers.Follower;
        await using LoomClient client = server.Connect();
        await client.PutAsync(name, """{"Item1":1,"Later":2}""");

        int before = server.Calls;
        await client.CommitAsync(async t => t.Put(name, Tuple.Create((await t.GetAsync<Tuple<int>>(name))!.Item1 + 1)));
        Assert.That(server.Calls - before, Is.EqualTo(2));
        Assert.That(await client.GetAsync<string>(name), Is.EqualTo("""{"Item1":2,"Later":2}"""));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Puts_with_a_time_to_live_take_one_call_each_and_share_their_lease()
    {
        TestServer server = SharedServers.Follower;
        await using LoomClient client = server.Connect();
        await client.PutAsync(name + "/session", "open");

        int before = server.Calls;
        long start = TimeProvider.System.GetTimestamp();
        for (int i = 0; i < 200; i++)
        {
            await client.PutAsync($"{name}/ttl/{i}", i, TimeSpan.FromHours(1));
        }

        // A lease is shared for about a second, so a slow machine needs more of them.
        int calls = server.Calls - before;
        double seconds = TimeProvider.System.GetElapsedTime(start).TotalSeconds;
        RangeResult stored = await client.RangeAsync(new RangeQuery(KeyRange.Prefix(name + "/ttl/")));
        int leases = stored.KeyValues.Select(pair => pair.Lease).Distinct().Count();
        Assert.That(calls, Is.EqualTo(200 + leases));
        Assert.That(leases, Is.LessThanOrEqualTo(2 + seconds));
    }

    [Test]
    public async Task A_read_that_would_block_is_refused_and_its_advice_works()
    {
        await using LoomClient client = SharedServers.Follower.Connect();
        LoomMap<string, int> map = client.Map<string, int>(name + "/refused");
        await map.PutAsync("n", 1);

        Assert.That(() => map.Get("n"), Throws.InvalidOperationException.With.Message.Contains("GetAsync"));
        Assert.That(await map.GetAsync("n"), Is.EqualTo(1));
    }
}
