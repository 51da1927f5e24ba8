using System.Diagnostics;
using System.Text;
using Loom.Core.Model;
using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>History ends no process with a small heap, and ages by elapsed time (rules S10 and T7).</summary>
[NonParallelizable]
internal sealed class HistoryMemoryTests
{
    public const string Role = "large-application";

    private const int KeysInStep = 5000;

    /// <summary>In a container of 512 MiB, .NET limits the heap to 384 MiB.</summary>
    [TestCase(192, 1_300_000, TestName = "An_observer_with_a_small_heap_outlives_keys_that_come_and_go")]
    [TestCase(384, 10_000_000, TestName = "An_observer_in_512_MiB_outlives_ten_million_keys", Explicit = true)]
    [Category(Tier.Full)]
    public async Task An_observer_outlives_keys_that_come_and_go(int heapMiB, int keys)
    {
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        await using LoomClient member = Probes.ClientOf(cluster.Members);
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        using (WatchedProcess observer = await StartObserverAsync(cluster, url, heapMiB))
        {
            await using LoomClient reader = new(new LoomClientOptions { Endpoints = [url], FollowMembers = false });
            await ChurnAsync(member, reader, observer, keys);
            Assert.That(observer.Error, Does.Contain("the memory of this observer"));
        }

        // A new observer gets a snapshot with all the history that the member has kept.
        using WatchedProcess late = await StartObserverAsync(cluster, url, heapMiB);
        await using LoomClient lateReader = new(new LoomClientOptions { Endpoints = [url], FollowMembers = false });
        await ChurnAsync(member, lateReader, late, KeysInStep);
        RangeQuery old = new(KeyRange.All)
        {
            Revision = new((await member.ReadBarrierAsync()).Number - 501),
            CountOnly = true,
        };
        Assert.That((await member.RangeAsync(old)).TotalCount, Is.EqualTo(KeysInStep), "the member keeps its history");
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_member_whose_application_holds_much_of_the_heap_outlives_keys_that_come_and_go()
    {
        using ProcessCluster cluster = new(["east"]);
        MemberProcess member = cluster.Members[0];
        string program = typeof(HolderProgram).Assembly.Location;

        member.Start("env", $"DOTNET_GCHeapHardLimit={384 << 20:x}", "dotnet", program, Role, member.DataDirectory);

        while (member.IsRunning)
        {
            string progress = member.Tail(1);
            await Wait.UntilAsync(() => !member.IsRunning || member.Tail(1) != progress);
        }

        Assert.That(await member.WaitForExitAsync(), Is.Zero, member.Tail());
        await TestContext.Out.WriteLineAsync(member.Tail(1));
    }

    /// <summary>A running member holds only the newest indexed values of a record, but a start holds those of all its versions.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_member_restarts_although_it_has_replaced_more_indexed_values_than_its_heap_holds()
    {
        const int HeapBytes = 192 << 20;
        const int ValueBytes = 50_000;
        using ProcessCluster cluster = new(["east"]);
        cluster.Members[0].Environment = new Dictionary<string, string>
        {
            ["DOTNET_GCHeapHardLimit"] = $"{HeapBytes:x}",
        };
        await cluster.ServeAsync();
        await using LoomClient client = Probes.ClientOf(cluster.Members);
        await client.ApplyAsync(RawIndexes.OfTags("m", "tags"));
        PutOperation put = new(
            new MapKeys("m").Record("1"u8),
            Encoding.UTF8.GetBytes($"[\"{new string('x', ValueBytes)}\"]")
        );

        for (int written = 0; written < HeapBytes; written += 10 * ValueBytes)
        {
            await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => client.PutAsync(put)));
        }

        await cluster.Members[0].WaitUntilSaysAsync("the memory of this member");
        cluster.Members[0].Kill();
        await cluster.ServeAsync();

        StoredIndex index = StoredIndex.ReadAll(await client.RangeAsync(StoredIndex.Query(new MapKeys("m").Records)))[
            0
        ];
        Assert.That((await client.RangeAsync(RawIndexes.EntriesOf("m", index.Id))).KeyValues, Has.Count.EqualTo(1));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task The_history_of_an_idle_member_ages_and_the_status_says_how_far_it_reaches()
    {
        using ProcessCluster cluster = await Clusters.OneAsync(["--auto-compaction-retention", "1s"]);
        await using LoomClient client = Probes.ClientOf(cluster.Members);
        await client.PutAsync("a", 1);
        Revision last = await client.PutAsync("a", 2);

        CommandRun status = await Wait.UntilAsync(
            () => CommandRun.OfAsync("status", "-o", "table", "--endpoints", cluster.Endpoints()),
            run => run.Output.Contains($"Z (revision {last.Number})", StringComparison.Ordinal)
        );

        string since = status.Output.Split("history reaches back to ")[1].Split(' ')[0];
        Assert.That(
            await client.RevisionAtAsync(
                DateTimeOffset.Parse(since, System.Globalization.CultureInfo.InvariantCulture)
            ),
            Is.EqualTo(last)
        );
    }

    /// <summary>Runs in a process of its own: an application with 150 MiB of objects, and an embedded member.</summary>
    internal static async Task RunApplicationAsync(string directory)
    {
        byte[][] held = [.. Enumerable.Range(0, 150 << 10).Select(_ => new byte[1024])];
        await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });
        for (int done = 0; done < 1_500_000; done += KeysInStep)
        {
            await PutAndDeleteAsync(store, done);
            await Console.Out.WriteLineAsync($"{done + KeysInStep} keys, {store.Status.VersionCount} versions");
        }

        GC.KeepAlive(held);
    }

    private static async Task ChurnAsync(LoomClient writer, LoomClient reader, WatchedProcess small, int keys)
    {
        int done = 0;
        try
        {
            for (; done < keys; done += KeysInStep)
            {
                await PutAndDeleteAsync(writer, done);
                await reader.ReadBarrierAsync();
            }
        }
        catch (LoomException error)
        {
            Assert.Fail($"after {done} keys: {error.Message}\n{small.Tail()}");
        }

        using Process process = Process.GetProcessById(small.Id);
        await TestContext.Out.WriteLineAsync(
            $"{done} keys; the peak of resident memory was {process.PeakWorkingSet64 >> 20} MiB"
        );
    }

    private static async Task PutAndDeleteAsync(ILoomStore store, int first)
    {
        await store.TransactAsync(new([], [.. Enumerable.Range(first, KeysInStep).Select(PutOf)], []));
        await store.DeleteAsync(KeyRange.Prefix("sessions/"));

        static PutOperation PutOf(int number) => new(Encoding.UTF8.GetBytes($"sessions/{number:d32}"), new byte[16]);
    }

    private static async Task<WatchedProcess> StartObserverAsync(ProcessCluster cluster, string url, int heapMiB)
    {
        WatchedProcess observer = NodeProgram.Serve(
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
        await observer.WaitUntilReadyAsync();
        return observer;
    }
}
