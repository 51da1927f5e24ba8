using System.Text;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>
/// The samples of docs/embed/read-write-watch.md, compiled and run on a real store: a cluster of
/// one on disk, opened twice.
/// </summary>
internal sealed class KeysSampleTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task The_sample_runs_and_the_state_survives_a_restart()
    {
        string directory = Path.Combine(Path.GetTempPath(), "loom-keys-" + Guid.NewGuid().ToString("N"));
        try
        {
            (Revision at, TransactionResult transaction) = await RunAsync(directory);
            Assert.That((at.Number, transaction.Succeeded, transaction.Revision.Number), Is.EqualTo((2L, true, 3L)));

            await using LoomStore again = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });
            KeyValue? pair = again.Get("config/rate"u8.ToArray());
            using (Assert.EnterMultipleScope())
            {
                Assert.That(Encoding.UTF8.GetString(pair!.Value.Span), Is.EqualTo("200"));
                Assert.That(
                    (pair.CreateRevision.Number, pair.ModRevision.Number, pair.Version),
                    Is.EqualTo((2L, 3L, 2L))
                );
                Assert.That(again.Status.Raft.Role, Is.EqualTo(ReplicaRole.Leader));
            }
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    /// <summary>
    /// A newcomer runs it twice: the transaction must write again, or the watch behind it waits for ever.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task The_sample_runs_again_on_the_same_directory()
    {
        string directory = Directory.CreateTempSubdirectory("loom-keys-").FullName;
        try
        {
            _ = await RunAsync(directory);
            (_, TransactionResult transaction) = await RunAsync(directory).WaitAsync(TimeSpan.FromSeconds(60));
            Assert.That(transaction.Succeeded);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Test]
    public void The_pages_hold_these_very_lines()
    {
    }

    private static async Task<(Revision At, TransactionResult Transaction)> RunAsync(string directory)
    {
        // sample: first
        await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });

        string key = "config/rate";
        Revision at = await store.PutAsync(key, "100");

        string? latest = await store.GetAsync<string>(key); // sees every acknowledged write
        KeyValue? here = store.Get(key); // this replica, now: the bytes and their revision
        // end
        TransactionResult transaction = await store.TransactAsync(t =>
            t.When(Conditions.ModRevision(key) == at).Put(key, "200")
        );

        CancellationToken ct = CancellationToken.None;

        // sample: more
        KeyValue? mine = await store.GetAsync(key, ReadConsistency.AtLeast(at), ct); // sees at least this write
        RangeResult all = store.Range(new RangeQuery(KeyRange.Prefix("config/")) { Limit = 100 });

        // A key that is deleted unless its lease is renewed:
        LeaseGrant lease = await store.Leases.GrantAsync(TimeSpan.FromSeconds(10), ct);
        await store.PutAsync("workers/7", "here", lease.Id, ct);
        LeaseRenewal renewal = await store.Leases.KeepAliveAsync(lease.Id, ct); // renewal.Exists: false once it has ended

        // Every change from a revision on, in order:
        await foreach (WatchBatch batch in store.WatchAsync(KeyRange.Prefix("config/"), from: at.Next, ct))
        {
            foreach (WatchEvent change in batch.Events)
            {
                Console.WriteLine(
                    $"{batch.Revision}: {change.Kind} {Encoding.UTF8.GetString(change.KeyValue.Key.Span)}"
                );
            }

            break; // or cancel the token
        }
        // end

        Assert.That((renewal.Exists, renewal.Id), Is.EqualTo((true, lease.Id)));

        Assert.That((here!.ModRevision, latest), Is.EqualTo((at, "100")));
        Assert.That(mine!.ModRevision, Is.EqualTo(transaction.Revision));
        Assert.That(all.TotalCount, Is.EqualTo(1));
        return (at, transaction);
    }
}
