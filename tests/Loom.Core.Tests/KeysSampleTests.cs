using System.Text;
using Loom.Testing;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests;

/// <summary>Runs the samples of the guides on opening a store, on plain keys, and on TTL.</summary>
[OnEachStore]
internal sealed class KeysSampleTests
{
    private const string KeysPage = "docs/embed/read-write-watch.md";
    private const string OpenPage = "docs/embed/open-a-store.md";
    private const string TtlPage = "docs/embed/ttl.md";

    private static readonly SampleConsole Console = new();

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task The_state_survives_a_restart()
    {
        string directory = Directory.CreateTempSubdirectory("loom-keys-").FullName;
        try
        {
            await RunAsync();
            await RunAsync();
            Console.AssertPageShows(OpenPage, "open");

            await using LoomStore again = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });
            KeyValue pair = again.Get("starts")!;
            Assert.That((pair.CreateRevision.Number, pair.ModRevision.Number, pair.Version), Is.EqualTo((2L, 3L, 2L)));
            Assert.That(again.Status.Raft.Role, Is.EqualTo(ReplicaRole.Leader));
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }

        async Task RunAsync()
        {
            // sample: open
            // using Loom;
            await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });
            long starts = await store.IncrementAsync("starts");
            Console.WriteLine($"start number {starts}");
            // end
        }
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task The_status_names_the_leader()
    {
        await using LoomTestStore test = new();
        LoomStore store = test.Store;

        // sample: status
        LoomStatus status = store.Status;
        Console.WriteLine($"{status.Role}, leader: {status.Leader?.Name}, quorum: {status.HasQuorum}");
        // end
        Console.AssertPageShows(OpenPage, "status");
    }

    [Test]
    [Needs(Need.Memory | Need.Replica)]
    public async Task Keys_are_written_read_listed_and_watched()
    {
        ILoomReplica store = SuiteStore.Open().Local();

        // sample: keys-first
        // using Loom;
        Revision written = await store.PutAsync("config/rate", "100");
        string? rate = await store.GetAsync<string>("config/rate");
        Console.WriteLine($"rate is {rate}, written at revision {written}");
        // end
        Console.AssertPageShows(KeysPage, "keys-first");

        // sample: keys-consistency
        string? latest = await store.GetAsync<string>("config/rate"); // sees every acknowledged write
        string? local = store.Get<string>("config/rate"); // what this replica has now
        string? mine = await store.GetAsync<string>("config/rate", ReadConsistency.AtLeast(written));
        // end
        Assert.That((latest, local, mine), Is.EqualTo(("100", "100", "100")));

        // sample: keys-list
        await store.PutAsync("config/burst", "20");
        await foreach (LoomRecord<string, string> setting in store.ListAsync<string>("config/"))
        {
            Console.WriteLine($"{setting.Key} = {setting.Value}");
        }

        RangeResult bytes = await store.RangeAsync(new RangeQuery(KeyRange.Prefix("config/")) { Limit = 1 });
        Console.WriteLine($"{bytes.KeyValues.Count} of {bytes.TotalCount} keys, at revision {bytes.Revision}");
        // end
        Console.AssertPageShows(KeysPage, "keys-list");

        // sample: keys-delete
        bool existed = await store.DeleteAsync("config/burst"); // one key
        DeleteResult rest = await store.DeleteAsync(KeyRange.Prefix("config/")); // all in one revision
        // end
        Assert.That((existed, rest.DeletedCount), Is.EqualTo((true, 1)));

        // sample: keys-watch
        await foreach (WatchBatch batch in store.WatchAsync(KeyRange.Prefix("config/"), from: written.Next))
        {
            foreach (WatchEvent change in batch.Events)
            {
                string key = Encoding.UTF8.GetString(change.KeyValue.Key.Span);
                Console.WriteLine($"revision {change.KeyValue.ModRevision}: {change.Kind} {key}");
            }

            if (batch.Revision >= rest.Revision)
            {
                break; // without this, the loop waits for further changes
            }
        }
        // end
        Console.AssertPageShows(KeysPage, "keys-watch");
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_key_expires()
    {
        // sample: ttl
        // using Loom; using Loom.Testing;
        await using LoomTestStore test = new(); // a store in memory, whose clock we can move
        LoomStore store = test.Store;

        await store.PutAsync("session/7", "ann", TimeSpan.FromMinutes(20));

        await test.AdvanceAsync(TimeSpan.FromMinutes(19));
        Console.WriteLine($"exists after 19 minutes: {await store.ExistsAsync("session/7")}");
        await test.AdvanceAsync(TimeSpan.FromMinutes(6));
        Console.WriteLine($"exists after 25 minutes: {await store.ExistsAsync("session/7")}");
        // end
        Console.AssertPageShows(TtlPage, "ttl");

        // sample: ttl-lease
        LeaseGrant lease = await store.Leases.GrantAsync(TimeSpan.FromSeconds(10));
        await store.PutAsync("workers/7", "10.0.1.7", lease.Id);

        await test.AdvanceAsync(TimeSpan.FromSeconds(5));
        LeaseRenewal inTime = await store.Leases.KeepAliveAsync(lease.Id); // the 10 seconds start again
        Console.WriteLine($"renewed after 5 seconds: {inTime.Exists}");

        await test.AdvanceAsync(TimeSpan.FromSeconds(30));
        LeaseRenewal tooLate = await store.Leases.KeepAliveAsync(lease.Id);
        Console.WriteLine($"renewed after 30 more: {tooLate.Exists}");
        Console.WriteLine($"the key exists: {await store.ExistsAsync("workers/7")}");
        // end
        Console.AssertPageShows(TtlPage, "ttl-lease");
    }
}
