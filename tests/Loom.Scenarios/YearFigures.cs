using System.Diagnostics;
using System.Globalization;
using System.Text;
using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>The figures of bench/results/year.md. They take minutes, so they run only when they are named.</summary>
[NonParallelizable]
[Explicit("measures for minutes")]
public sealed class YearFigures
{
    [Test]
    public async Task Twenty_million_keys_come_and_go_in_one_gibibyte()
    {
        using ProcessCluster cluster = new(["east"]);
        MemberProcess node = cluster.Members[0];

        // The heap that .NET takes in a container of 1 GiB. The native runtime would ignore the number with "0x" before it.
        node.Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "30000000" };
        await cluster.ServeAsync();
        await using LoomClient client = Probes.ClientOf(node);
        Stopwatch time = Stopwatch.StartNew();
        await Parallel.ForAsync(0, 200_000, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (batch, token) =>
        {
            string prefix = $"session/{Guid.NewGuid():N}/";
            Operation[] puts =
            [
                .. Enumerable
                    .Range(0, 100)
                    .Select(i => new PutOperation(Encoding.ASCII.GetBytes(prefix + i), new byte[20])),
            ];
            _ = await client.TransactAsync(new Transaction([], puts, []), token);
            _ = await client.TransactAsync(
                new Transaction([], [new DeleteOperation(KeyRange.Prefix(prefix))], []),
                token
            );
        });

        string peak = File.ReadLines($"/proc/{node.Id}/status")
            .Single(line => line.StartsWith("VmHWM", StringComparison.Ordinal));
        Say($"20 million keys in {time.Elapsed.TotalSeconds:0} s, no write failed; {peak}");
        node.Kill();
        await cluster.ServeAsync();
        Say(
            $"it starts again; {node.Lines.FirstOrDefault(line => line.Contains("given way", StringComparison.Ordinal))}"
        );
    }

    [Test]
    public async Task Transfers_run_for_ten_minutes_with_a_quota_of_three_times_the_data()
    {
        using ProcessCluster cluster = await Clusters
            .NewThree(null, "--quota-backend-bytes", $"{48 << 20}")
            .ServeAsync();
        await using LoomClient client = Probes.ClientOf(cluster.Members);
        LoomMap<long, Account> accounts = await FillAsync(client, 16_000, 750);
        long live = (await cluster.StatusAsync(cluster.Members[0]))!.SizeInUseBytes;
        Stopwatch time = Stopwatch.StartNew();
        long transfers = 0;
        await Task.WhenAll(
            Enumerable
                .Range(0, 2)
                .Select(async _ =>
                {
                    for (; time.Elapsed.TotalMinutes < 10; await Task.Delay(10))
                    {
                        long from = Random.Shared.Next(8000);
                        await client.CommitAsync(async transaction =>
                        {
                            foreach ((long id, int amount) in new[] { (from, -1), (from + 8000, 1) })
                            {
                                Account account = (await transaction.GetAsync(accounts, id))!;
                                transaction.Put(accounts, id, account with { Balance = account.Balance + amount });
                            }
                        });
                        Interlocked.Increment(ref transfers);
                    }
                })
        );

        Say($"{transfers} transfers, no call failed; {live >> 20} MiB were live, and the quota is 48 MiB");
    }

    [Test]
    public async Task One_command_brings_a_hundred_thousand_records_back()
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        await using LoomClient client = Probes.ClientOf(cluster.Members);
        _ = await FillAsync(client, 100_000, 100);
        string[] before = await AllAsync(client);
        string[] at = ["--timeout", "60s", "--endpoints", cluster.Members[0].Endpoint];

        CommandRun deleted = await CommandRun.OfAsync(["del", "accounts/", "--prefix", .. at]);
        Stopwatch time = Stopwatch.StartNew();
        string undo = deleted.Error.Split("to undo this: loom ")[1].Split('\n')[0];
        CommandRun reverted = await CommandRun.OfAsync([.. undo.Split(' '), "--yes", "--timeout", "60s"]);
        Say($"loom {undo}: exit {reverted.Code} after {time.Elapsed.TotalSeconds:0.0} s, for {before.Length} keys");

        Assert.That((await AllAsync(client)).SequenceEqual(before), reverted.Error);
    }

    [Test]
    public async Task A_leader_is_found_after_a_pause_with_slow_disks(
        [Values(1100, 5000)] int flush,
        [Values] bool comesBack
    )
    {
        using ProcessCluster cluster = Clusters.NewThree(null);
        cluster
            .Members.ToList()
            .ForEach(member => member.Disk = new(Path.Combine(cluster.Root, member.Name + ".rules")));
        await cluster.ServeAsync();
        MemberProcess leader = await cluster.LeaderAsync();
        MemberProcess other = cluster.Members.First(member => member != leader);
        await using LoomClient client = new(
            new()
            {
                Endpoints = [other.ClientUrl],
                FollowMembers = false,
                RequestTimeout = TimeSpan.FromMinutes(2),
            }
        );
        await client.PutAsync("a", "quick");
        cluster.Members.ToList().ForEach(member => member.Disk!.Delay(TimeSpan.FromMilliseconds(flush)));
        await client.PutAsync("a", "slow");
        await client.PutAsync("a", "slow");
        long term = (await cluster.StatusAsync(other))!.Term;

        Stopwatch time = Stopwatch.StartNew();
        leader.Pause();
        await Task.Delay(400);
        (comesBack ? leader.Resume : (Action)leader.Kill)();
        await cluster.UntilAsync(async () =>
            await cluster.StatusAsync(other) is { HasLeader: true } now && (comesBack || now.Term > term)
        );
        double found = time.Elapsed.TotalSeconds;
        await client.PutAsync("a", "after");
        long terms = (await cluster.StatusAsync(other))!.Term - term;
        Say(
            $"flushes of {flush} ms, the leader {(comesBack ? "pauses" : "dies")}: a leader after {found:0.0} s, a write after {time.Elapsed.TotalSeconds:0.0} s, {terms} terms"
        );
    }

    /// <summary>Either survivor may be the first successor, so each has the slow disk in turn.</summary>
    [Test]
    public async Task A_leader_is_found_when_one_survivor_has_a_slow_disk(
        [Values(0, 1)] int slowSurvivor,
        [Values(1, 2, 3)] int trial
    )
    {
        using ProcessCluster cluster = Clusters.NewThree(null);
        foreach (MemberProcess member in cluster.Members)
        {
            member.Disk = new(Path.Combine(cluster.Root, member.Name + ".rules"));
        }

        await cluster.ServeAsync();
        MemberProcess leader = await cluster.LeaderAsync();
        MemberProcess[] survivors = [.. cluster.Members.Except([leader])];
        MemberProcess slow = survivors[slowSurvivor];
        MemberProcess quick = survivors[1 - slowSurvivor];
        await using LoomClient client = new(
            new()
            {
                Endpoints = [quick.ClientUrl],
                FollowMembers = false,
                RequestTimeout = TimeSpan.FromMinutes(2),
            }
        );
        slow.Disk!.Delay(TimeSpan.FromMilliseconds(1100));

        // Meanwhile the slow member measures its disk, and the leader ranks its successors.
        for (Stopwatch writing = Stopwatch.StartNew(); writing.Elapsed < TimeSpan.FromSeconds(4); )
        {
            await client.PutAsync("a", "before");
            await Task.Delay(100);
        }

        long term = (await cluster.StatusAsync(quick))!.Term;
        Stopwatch time = Stopwatch.StartNew();
        leader.Kill();
        await client.PutAsync("a", "after");
        double seconds = time.Elapsed.TotalSeconds;
        long terms = (await cluster.StatusAsync(quick))!.Term - term;
        Say($"survivor {slowSurvivor} is slow, trial {trial}: a write after {seconds:0.0} s, {terms} terms");
    }

    private static void Say(FormattableString figure) =>
        TestContext.Out.WriteLine("FIGURE " + figure.ToString(CultureInfo.InvariantCulture));

    private static async Task<LoomMap<long, Account>> FillAsync(LoomClient client, int count, int noteLength)
    {
        LoomMap<long, Account> accounts = new(client, "accounts");
        _ = accounts.AddIndex("owner", account => account.Owner, unique: true);
        await accounts.LoadAsync(
            Enumerable.Range(0, count).Select(id => new Account(id, $"owner{id}", 100, new string('n', noteLength))),
            account => account.Id
        );
        return accounts;
    }

    private static async Task<string[]> AllAsync(LoomClient client) =>
        [
            .. (await client.RangeAsync(KeyRange.All)).KeyValues.Select(pair =>
                $"{Convert.ToHexString(pair.Key.Span)}={Convert.ToHexString(pair.Value.Span)}"
            ),
        ];

    public sealed record Account(long Id, string Owner, long Balance, string Note);
}
