using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// Goal: a member with room for one state catches up, and one without says what it needs (S13). Method: the heap of the
/// member south is small, and long keys fill it quickly.
/// </summary>
[NonParallelizable]
[Category(Tier.Full)]
internal sealed partial class CatchUpMemoryTests
{
    private const int SmallHeapMiB = 128;
    private const int KeysInStep = 1000;
    private const int KeyBytes = 1000;
    private const string Unloaded = "the old state has left the memory";
    private const string Erased = "no longer hold anything that was deleted";
    private const string Refusal = "cannot catch up";

    /// <summary>In 120 MiB, the download has room only if .NET returns the free memory that it has kept.</summary>
    [TestCase(SmallHeapMiB, false)]
    [TestCase(SmallHeapMiB, true)]
    [TestCase(120, false)]
    public async Task A_member_with_room_for_one_state_takes_a_snapshot(int heapMiB, bool isKilled)
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        MemberProcess small = cluster["south"];
        await using LoomClient client = Probes.ClientOf(cluster["east"]);
        await PutAsync(client, steps: 44);
        await cluster.WaitUntilServingAsync();
        await small.TerminateAsync();
        await PutAsync(client, steps: 1, first: 44);
        await CutLogsAsync(cluster);
        Start(cluster, small, heapMiB);
        await small.WaitUntilSaysAsync(Unloaded);
        if (isKilled)
        {
            small.Kill();
            Start(cluster, small, heapMiB);
        }

        await AssertHasAsync(small, steps: 45);
    }

    /// <summary>The entries arrive faster than they are applied, and together they are larger than the heap (L9, P5).</summary>
    [Test]
    public async Task A_member_that_was_down_catches_up_from_a_log_that_is_larger_than_its_heap()
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        MemberProcess small = cluster["south"];
        await using LoomClient client = Probes.ClientOf(cluster["east"]);
        await cluster.WaitUntilServingAsync();
        await small.TerminateAsync();
        PutOperation[] puts =
        [
            .. Enumerable
                .Range(0, KeysInStep)
                .Select(i => new PutOperation(Encoding.UTF8.GetBytes($"keys/{i}"), new byte[700])),
        ];
        for (int round = 0; round < 200; round++)
        {
            await client.TransactAsync(new([], [.. puts], []));
        }

        Start(cluster, small, SmallHeapMiB);

        await AssertHasAsync(small, steps: 1);
        Assert.That(small.Error, Does.Not.Contain("snapshot"));
    }

    [Test]
    public async Task A_member_that_cannot_fit_catches_up_with_the_heap_that_it_names()
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        await using LoomClient client = Probes.ClientOf(cluster["east"]);
        MemberProcess small = await StartTooSmallAsync(cluster, client);
        int named = HeapNamedBy(small);

        await small.TerminateAsync();
        Start(cluster, small, named);

        await AssertHasAsync(small, steps: 110);
        await using LoomClient writer = Probes.ClientOf(small);
        await writer.PutAsync("it takes puts", 1);
    }

    [Test]
    public async Task A_member_that_cannot_fit_says_so_once_and_catches_up_when_the_state_has_shrunk()
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        await using LoomClient client = Probes.ClientOf(cluster["east"]);
        MemberProcess small = await StartTooSmallAsync(cluster, client);

        for (int step = 10; step < 110; step++)
        {
            await client.DeleteAsync(KeyRange.Prefix($"keys/{step:d3}/"));
        }

        await Wait.UntilAsync(
            () => CommandRun.OfAsync("doctor", "--endpoints", cluster.Endpoints()),
            doctor => doctor.Output.Contains("Or drop the history", StringComparison.Ordinal)
        );
        CommandRun compact = await CommandRun.OfAsync("compact", "--all", "--endpoints", cluster["east"].Endpoint);
        Assert.That(compact.Code, Is.Zero, compact.Error);

        await AssertHasAsync(small, steps: 10);
        Assert.That(small.Lines, Has.Exactly(1).Contains(Refusal));
    }

    [Test]
    public async Task An_observer_that_cannot_fit_catches_up_with_the_heap_that_it_names()
    {
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        await using LoomClient client = Probes.ClientOf(cluster.Members);
        await PutAsync(client, steps: 110);
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        int named;
        using (WatchedProcess small = Observe(cluster, url, SmallHeapMiB))
        {
            await small.WaitUntilSaysAsync(Refusal);
            named = HeapNamedBy(small);
            await small.TerminateAsync();
        }

        using WatchedProcess observer = Observe(cluster, url, named);

        await observer.WaitUntilReadyAsync();
        await using LoomClient reader = new(new LoomClientOptions { Endpoints = [url], FollowMembers = false });
        Assert.That(await CountAsync(reader), Is.EqualTo(110 * KeysInStep));
    }

    /// <summary>The heap grows in small steps, so one of them holds the state, but not the buffers of its load.</summary>
    [Test]
    public async Task An_observer_loads_the_state_in_the_smallest_heap_that_it_does_not_refuse()
    {
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        await using LoomClient client = Probes.ClientOf(cluster.Members);
        await PutAsync(client, steps: 600, keyBytes: 20);

        for (int heapMiB = 80; ; heapMiB += 4)
        {
            using WatchedProcess observer = Observe(cluster, $"http://127.0.0.1:{FreePorts.Take()}", heapMiB);
            string said = await Wait.UntilAsync(
                () => Task.FromResult(string.Join('\n', observer.Lines)),
                text =>
                    text.Contains(Refusal)
                    || text.Contains("ready:")
                    || text.Contains("OutOfMemory")
                    || !observer.IsRunning
            );
            if (!said.Contains(Refusal))
            {
                Assert.That(heapMiB, Is.GreaterThan(80), "The first heap must be too small.");
                Assert.That(said, Does.Contain("ready:").And.Not.Contain("OutOfMemory"), $"in {heapMiB} MiB");
                return;
            }

            Assert.That(said, Does.Not.Contain("OutOfMemory"), $"in {heapMiB} MiB");
        }
    }

    private static int HeapNamedBy(WatchedProcess replica) =>
        int.Parse(NamedHeap().Match(replica.Error).Groups[1].Value, CultureInfo.InvariantCulture);

    private static WatchedProcess Observe(ProcessCluster cluster, string url, int heapMiB) =>
        NodeProgram.Serve(
            cluster.Root,
            ["--exit-with-stdin", "--observer", "--listen-client-urls", url],
            new Dictionary<string, string>
            {
                ["LOOM_SEEDS"] = cluster.Members[0].PeerUrl,
                ["LOOM_INITIAL_CLUSTER_TOKEN"] = ProcessCluster.Token,
                ["TMPDIR"] = cluster.Root,
                ["DOTNET_GCHeapHardLimit"] = $"{heapMiB << 20:x}",
            }
        );

    private static async Task<long> CountAsync(LoomClient client) =>
        (await client.RangeAsync(new RangeQuery(KeyRange.Prefix("keys/")) { CountOnly = true })).TotalCount;

    /// <summary>Fills the cluster beyond the small heap, while its third member is down, and then starts that one.</summary>
    private static async Task<MemberProcess> StartTooSmallAsync(ProcessCluster cluster, LoomClient client)
    {
        MemberProcess small = cluster["south"];
        await small.TerminateAsync();
        await PutAsync(client, steps: 110);
        await CutLogsAsync(cluster);
        Start(cluster, small, SmallHeapMiB);
        await small.WaitUntilSaysAsync(Refusal);
        Assert.That(small.Error, Does.Contain("Or delete keys"));
        return small;
    }

    private static void Start(ProcessCluster cluster, MemberProcess member, int heapMiB)
    {
        member.Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = $"{heapMiB << 20:x}" };
        cluster.Start(member);
    }

    private static async Task PutAsync(LoomClient client, int steps, int first = 0, int keyBytes = KeyBytes)
    {
        for (int step = first; step < first + steps; step++)
        {
            await client.TransactAsync(new([], [.. Enumerable.Range(0, KeysInStep).Select(i => PutOf(step, i))], []));
        }

        PutOperation PutOf(int step, int number) =>
            new(Encoding.UTF8.GetBytes($"keys/{step:d3}/{number}".PadRight(keyBytes, '.')), new byte[1]);
    }

    /// <summary>An erase renews the logs of the running members, so that only a snapshot helps the third.</summary>
    private static async Task CutLogsAsync(ProcessCluster cluster)
    {
        await CommandRun.OfAsync("erase", "--yes", "--wait", "1s", "--endpoints", cluster["east"].Endpoint);
        await cluster["east"].WaitUntilSaysAsync(Erased);
        await cluster["west"].WaitUntilSaysAsync(Erased);
    }

    private static async Task AssertHasAsync(MemberProcess member, int steps)
    {
        await Wait.UntilAsync(() => member.ProbeAsync("/readyz"), probe => probe.IsGreen, _ => member.Tail());
        await using LoomClient client = Probes.ClientOf(member);
        Assert.That(await CountAsync(client), Is.EqualTo(steps * KeysInStep));
        Assert.That(member.Error, Does.Not.Contain(nameof(OutOfMemoryException)));
    }

    [GeneratedRegex(@"a heap of (\d+) MiB")]
    private static partial Regex NamedHeap();
}
