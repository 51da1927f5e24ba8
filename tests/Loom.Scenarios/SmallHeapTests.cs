using System.Diagnostics;
using System.Text;
using Loom.Core.Model;
using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>No request ends a member that has the heap of a container of 1 GiB (rule S12).</summary>
[NonParallelizable]
internal sealed class SmallHeapTests
{
    /// <summary>Long indexed values fill the memory with far fewer records, which takes less time.</summary>
    [TestCase(false, 0)]
    [TestCase(true, 250)]
    [Category(Tier.Full)]
    public async Task A_full_member_is_emptied_although_it_is_killed_on_the_way(bool byCommand, int emailLength)
    {
        using ProcessCluster cluster = new(["east"]);
        await ServeAsync(cluster);
        await using LoomClient client = Probes.ClientOf(cluster.Members);
        LoomMap<long, Resident> map = client.Map<long, Resident>("users");
        map.AddIndex("email", user => user.Email, unique: true);
        map.AddIndex("city", user => user.City);
        await Assert.ThatAsync(
            () =>
                map.LoadAsync(
                    Enumerable
                        .Range(0, 5_000_000)
                        .Select(id => new Resident(id, $"user{id}@example.com".PadRight(emailLength, 'x'), id % 100)),
                    user => user.Id
                ),
            ErrorCode.IsThrown(LoomErrorCode.NoSpace).And.InnerException.Message.Contains("memory")
        );
        long records = await map.CountAsync();
        long keys = await CountAsync();
        await Assert.ThatAsync(
            () => map.ExecuteDeleteAsync(),
            ErrorCode.IsThrown(LoomErrorCode.RequestTooExpensive).And.Message.Contains("DeleteInStepsAsync")
        );

        Stopwatch time = Stopwatch.StartNew();
        Task emptying = EmptyAsync();
        foreach (double share in (double[])[0.9, 0.5, 0])
        {
            await cluster.UntilAsync(async () => emptying.IsFaulted || await CountAsync() <= (share * keys) + 10);
            cluster.Members[0].Kill();
            await cluster.ServeAsync();
        }

        await emptying;
        Assert.That(await map.CountAsync(), Is.Zero);
        await client.PutAsync("room", 1);
        TestContext.Out.WriteLine($"{records} records deleted in {time.Elapsed.TotalSeconds:0} s, with three kills");

        async Task<long> CountAsync() =>
            (
                await client.RangeAsync(new RangeQuery(KeyRange.All) { CountOnly = true }, ReadConsistency.Linearizable)
            ).TotalCount;

        // As the errors advise, a delete that a kill has stopped is repeated.
        async Task EmptyAsync()
        {
            for (int tries = 0; !await TryEmptyAsync(); tries++)
            {
                Assert.That(tries, Is.LessThan(100), cluster.Outputs());
                await cluster.WaitUntilReadyAsync();
            }
        }

        async Task<bool> TryEmptyAsync()
        {
            if (byCommand)
            {
                return (
                        await CommandRun.OfAsync(
                            "del",
                            "--prefix",
                            "users/",
                            "--no-undo",
                            "--endpoints",
                            cluster.Members[0].ClientUrl
                        )
                    ).Code == 0;
            }

            try
            {
                await map.DeleteInStepsAsync();
                return true;
            }
            catch (LoomException error) when (!Refusals.AsksForLess(error.Code))
            {
                return false;
            }
        }
    }

    /// <summary>30 values are more than the limit for previous values, and 800 are more than the heap.</summary>
    [TestCase(30)]
    [TestCase(800)]
    [Category(Tier.Full)]
    public async Task A_watch_gets_each_event_of_a_huge_delete_and_the_previous_values_that_fit(int values)
    {
        using ProcessCluster cluster = new(["east"]);
        await ServeAsync(cluster);
        await using LoomClient client = Probes.ClientOf(cluster.Members);
        for (int i = 0; i < values; i++)
        {
            await client.PutAsync(Encoding.UTF8.GetBytes($"{i}"), new byte[1_000_000]);
        }

        Revision before = await client.ReadBarrierAsync();
        await client.DeleteAsync(KeyRange.All);
        WatchQuery query = new(KeyRange.All) { From = before.Next, IncludePrevious = true };
        WatchBatch batch = await client.WatchAsync(query).FirstAsync().AsTask().WaitAsync(Wait.Timeout);

        Assert.That(batch.Events.Count, Is.EqualTo(values));
        Assert.That(batch.Events.Count(one => one.Previous is not null), Is.InRange(12, 14));
        RangeQuery missing = new(KeyRange.Single(batch.Events[^1].KeyValue.Key)) { Revision = before };
        Assert.That((await client.RangeAsync(missing)).KeyValues.Single().Value.Length, Is.EqualTo(1_000_000));
    }

    /// <summary>A lease has its own copy of each key.</summary>
    [TestCase(60_000, Category = Tier.Slow)]
    [TestCase(47, Category = Tier.Full)]
    public async Task A_member_that_is_full_of_leased_keys_refuses_puts_starts_and_is_emptied(int keyLength)
    {
        using ProcessCluster cluster = new(["east"]);
        await ServeAsync(cluster);
        await using LoomClient client = Probes.ClientOf(cluster.Members);
        LeaseId lease = (await client.Leases.GrantAsync(TimeSpan.FromHours(1))).Id;
        await FillUntilRefusedAsync(client, keyLength, lease);

        cluster.Members[0].Kill();
        await cluster.ServeAsync();

        Assert.That(await client.DeleteInStepsAsync(KeyRange.All), Is.GreaterThan(1000));
        await client.PutAsync("room", 1);
    }

    /// <summary>The memory of a deleted key is reused only for a key of about the same length.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_member_survives_being_filled_with_ever_longer_keys_and_a_restart_makes_room()
    {
        using ProcessCluster cluster = new(["east"]);
        await ServeAsync(cluster);
        await using LoomClient client = Probes.ClientOf(cluster.Members);
        foreach (int keyLength in (int[])[15_000, 30_000, 60_000])
        {
            await FillUntilRefusedAsync(client, keyLength, LeaseId.None);
            if (await client.DeleteInStepsAsync(KeyRange.All) > 0)
            {
                await client.CompactAsync(await client.ReadBarrierAsync(), waitUntilFreed: true);
            }
        }

        cluster.Members[0].Kill();
        await cluster.ServeAsync();

        await client.PutAsync("room", 1);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task Puts_succeed_beside_costly_requests_and_no_member_ends()
    {
        using ProcessCluster cluster = Clusters.NewThree(null);
        await ServeAsync(cluster);
        await using LoomClient costly = Probes.ClientOf(cluster.Members[0]);
        await using LoomClient other = Probes.ClientOf(cluster.Members[0]);
        MapKeys wide = new("wide");
        await costly.TransactAsync(
            new Transaction([], [.. Enumerable.Range(0, 64).Select(i => RawIndexes.OfTags("wide", $"x{i}"))], [])
        );
        IEnumerable<byte[]> keys = Enumerable.Range(0, 250_000).Select(i => Encoding.UTF8.GetBytes($"k/{i}"));
        foreach (byte[][] part in keys.Chunk(5000))
        {
            await costly.TransactAsync(
                new Transaction([], [.. part.Select(key => new PutOperation(key, default))], [])
            );
        }

        Compare all = new(KeyRange.Prefix("k/"), CompareTarget.Mod, CompareOperator.Greater, 0);
        Transaction[] requests =
        [
            new([], [.. Enumerable.Range(0, 10).Select(LongRecord)], []),
            new([all, all, all], [.. Enumerable.Repeat(new NestedOperation(new([], [], [])), 1000)], [])
            {
                IsGroup = true,
            },
            new([.. Enumerable.Repeat(all, 1000)], [], []),
            new([], [new DeleteOperation(all.Range)], []),
        ];
        Task load = Task.WhenAll(Enumerable.Range(0, 48).Select(i => SendAsync(requests[i % requests.Length])));
        double worst = 0;
        while (!load.IsCompleted)
        {
            Stopwatch time = Stopwatch.StartNew();
            await other.PutAsync("other", 1);
            worst = Math.Max(worst, time.Elapsed.TotalMilliseconds);
        }

        await load;
        await cluster.WaitUntilReadyAsync();
        TestContext.Out.WriteLine($"the slowest put took {worst:0} ms");

        // The command deletes what was too much for one write, and its undo covers all steps.
        CommandRun delete = await CommandRun.OfAsync(
            "del",
            "--prefix",
            "k/",
            "--endpoints",
            cluster.Members[0].ClientUrl
        );
        Assert.That(delete.Output.Trim(), Is.EqualTo("250000"), delete.Error);
        Assert.That(delete.Error, Does.Contain("not atomic"));
        string[] undo = delete.Error.Split("to undo this: loom ")[1].Trim().Split(' ');
        CommandRun revert = await CommandRun.OfAsync(undo);
        Assert.That(revert.Output + revert.Error, Does.Contain("250000"));

        Operation LongRecord(int id) =>
            RawIndexes.Tagged(wide.Record(Encoding.UTF8.GetBytes($"{id}".PadRight(60_000, 'x'))), tags: 30);

        async Task SendAsync(Transaction request)
        {
            try
            {
                await costly.TransactAsync(request);
                Assert.That(request.IsGroup, Is.True, "only a group can be applied in part");
            }
            catch (LoomException)
            {
                // It is refused for its cost, or has waited too long behind the others.
            }
        }
    }

    /// <summary>Keys, the cache of records and the open calls all reach their limits at the same time.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task Many_connections_fill_a_heap_of_256_MiB_and_are_refused()
    {
        using ProcessCluster cluster = new(["east"]);
        cluster.Members[0].Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "10000000" };
        await cluster.ServeAsync();
        using HttpClient http = new() { BaseAddress = new Uri(cluster.Members[0].ClientUrl) };

        await Task.WhenAll(Enumerable.Range(0, 512).Select(FillAsync));

        Assert.That((await cluster.StatusAsync(cluster.Members[0]))?.LacksMemory, Is.True, cluster.Outputs);

        async Task FillAsync(int caller)
        {
            for (int call = 0; call < 1000; call++)
            {
                IEnumerable<object> puts = Enumerable
                    .Range(0, 50)
                    .Select(i => new
                    {
                        request_put = new
                        {
                            key = Encoding.UTF8.GetBytes($"{caller}/{call}/{i}".PadRight(30)),
                            value = new byte[100],
                        },
                    });
                using HttpResponseMessage response = await http.PostAsJsonAsync("/v3/kv/txn", new { success = puts });
                if ((await response.Content.ReadAsStringAsync()).Contains("space exceeded", StringComparison.Ordinal))
                {
                    return;
                }
            }
        }
    }

    private static async Task FillUntilRefusedAsync(LoomClient client, int keyLength, LeaseId lease)
    {
        await Assert.ThatAsync(FillAsync, ErrorCode.IsThrown(LoomErrorCode.NoSpace).And.Message.Contains("memory"));

        async Task FillAsync()
        {
            int inStep = Math.Min(5000, 500_000 / keyLength);
            for (int first = 0; ; first += inStep)
            {
                await client.TransactAsync(new Transaction([], [.. Enumerable.Range(first, inStep).Select(PutOf)], []));
            }
        }

        PutOperation PutOf(int number) =>
            new(Encoding.UTF8.GetBytes($"{number}".PadRight(keyLength, 'x')), default) { Lease = lease };
    }

    private static Task<ProcessCluster> ServeAsync(ProcessCluster cluster)
    {
        foreach (MemberProcess member in cluster.Members)
        {
            member.Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "30000000" };
        }

        return cluster.ServeAsync();
    }

    private sealed record Resident(long Id, string Email, int City);
}
