using System.Globalization;
using System.Text;
using Loom.Store.Apply;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Testing.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>
/// Watches through the facade, over a node that applies at once: what a reader sees, and how it ends.
/// </summary>
internal sealed class LoomWatchTests
{
    private static readonly byte[] A = "a"u8.ToArray();
    private static readonly byte[] B = "b"u8.ToArray();
    private CancellationTokenSource limit = null!;

    [SetUp]
    public void Limit() => limit = new CancellationTokenSource(TimeSpan.FromSeconds(60));

    [TearDown]
    public void End() => limit.Dispose();

    [Test]
    public async Task A_watch_delivers_what_comes_after_the_call_whole_transactions_in_order()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await store.PutAsync(A, A);
        IAsyncEnumerable<WatchBatch> watch = store.WatchAsync(KeyRange.All, cancellationToken: limit.Token);
        await store.PutAsync(A, B);
        await store.CommitAsync(t =>
        {
            t.Delete(KeyRange.Single(A));
            t.Put(B, A);
        });
        List<string> seen = await TakeAsync(watch, 3);
        Assert.That(seen, Is.EqualTo(["3 put a=b", "4 delete a", "4 put b=a"]));
    }

    [Test]
    public async Task A_watch_begins_anywhere_in_the_history_and_shows_what_was_there_before()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await store.PutAsync(A, A);
        await store.PutAsync(B, A);
        await store.PutAsync(A, B);
        await store.DeleteAsync(KeyRange.Single(A));
        await foreach (
            WatchBatch batch in store.WatchAsync(
                new WatchQuery(KeyRange.Single(A)) { From = new Revision(2), IncludePrevious = true },
                limit.Token
            )
        )
        {
            Assert.That(batch.Events.Select(Text), Is.EqualTo(["2 put a=a", "4 put a=b", "5 delete a"]));
            Assert.That(
                batch.Events.Select(change =>
                    change.Previous is { } previous ? Encoding.UTF8.GetString(previous.Value.Span) : null
                ),
                Is.EqualTo([null, "a", "b"])
            );
            Assert.That((batch.Revision.Number, batch.StoreRevision.Number), Is.EqualTo((5, 5)));
            break;
        }
    }

    [Test]
    public async Task Filters_leave_out_puts_or_deletes_and_a_future_revision_waits()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        IAsyncEnumerable<WatchBatch> deletes = store.WatchAsync(
            new WatchQuery(KeyRange.All) { IncludePuts = false, From = new Revision(1) },
            limit.Token
        );
        IAsyncEnumerable<WatchBatch> puts = store.WatchAsync(
            new WatchQuery(KeyRange.All) { IncludeDeletes = false, From = new Revision(4) },
            limit.Token
        );
        Task<List<string>> first = TakeAsync(deletes, 1),
            second = TakeAsync(puts, 1);
        await store.PutAsync(A, A);
        await store.DeleteAsync(KeyRange.All);
        await store.PutAsync(A, B);
        Assert.That(await first, Is.EqualTo(["3 delete a"]));
        Assert.That(await second, Is.EqualTo(["4 put a=b"]));
    }

    [Test]
    public async Task A_compacted_revision_ends_the_watch_and_says_from_where_it_can_begin()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await store.PutAsync(A, A);
        await store.PutAsync(A, B);
        await store.Maintenance.CompactAsync(new Revision(3), waitUntilFreed: true);
        WatchCompactedException? ended = await Assert.ThrowsAsync<WatchCompactedException>(async () =>
            await TakeAsync(store.WatchAsync(KeyRange.All, new Revision(2), limit.Token), 1)
        );
        Assert.That((ended!.Code, ended.CompactRevision.Number), Is.EqualTo((LoomErrorCode.Compacted, 3)));
        Assert.That(
            await TakeAsync(store.WatchAsync(KeyRange.All, new Revision(3), limit.Token), 1),
            Is.EqualTo(["3 put a=b"]),
            "the compacted revision itself is still there"
        );
    }

    [Test]
    public async Task A_watch_that_can_never_work_is_refused_at_once()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        Assert.That(
            () => store.WatchAsync(new KeyRange(B, A)),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.InvalidRequest)
        );
        Assert.That(
            () => store.WatchAsync(KeyRange.Single("")),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.EmptyKey)
        );
        Assert.That(
            () => store.WatchAsync(KeyRange.All, new Revision(-1)),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.InvalidRequest)
        );
    }

    [Test]
    public async Task A_watch_ends_with_the_store_or_with_its_reader_and_leaves_nothing()
    {
        LoomStore store = ImmediateNode.OpenStore();
        Task<List<string>> closed = TakeAsync(store.WatchAsync(KeyRange.All, cancellationToken: limit.Token), 1);
        using CancellationTokenSource stop = new();
        Task<List<string>> cancelled = TakeAsync(store.WatchAsync(KeyRange.All, cancellationToken: stop.Token), 1);
        await Wait.UntilAsync(() => store.Status.WatchCount == 2);
        await stop.CancelAsync();
        Assert.That(async () => await cancelled, Throws.InstanceOf<OperationCanceledException>());
        await Wait.UntilAsync(() => store.Status.WatchCount == 1);
        await store.DisposeAsync();
        Assert.That(
            async () => await closed,
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.Stopped)
        );
    }

    [Test]
    public async Task A_watch_over_a_state_that_was_found_to_be_wrong_says_so()
    {
        using LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        await using LoomStore store = new(new StoreReplica(new ImmediateNode(machine), machine, new LoomOptions()));
        Task<List<string>> watch = TakeAsync(store.WatchAsync(KeyRange.All, cancellationToken: limit.Token), 1);
        await Wait.UntilAsync(() => store.Status.WatchCount == 1);
        machine.Condemn();
        Assert.That(
            async () => await watch,
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.WatchLost)
        );
        Assert.That(
            () => store.WatchAsync(KeyRange.All),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.Corruption)
        );
    }

    // What it advises is done then. Method: the same state comes in as one of another epoch, as after a restore.
    [Test]
    public async Task A_restore_ends_each_watch_and_refuses_new_ones()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _);
        Task<List<string>> watch = TakeAsync(store.WatchAsync(KeyRange.All, cancellationToken: limit.Token), 1);
        await Wait.UntilAsync(() => store.Status.WatchCount == 1);

        store.Replica.Machine.EndHistory("The cluster was restored");

        await Assert.ThatAsync(() => watch, ErrorCode.IsThrown(LoomErrorCode.NewEpoch));
        await Assert.ThatAsync(
            () => TakeAsync(store.WatchAsync(KeyRange.All), 1),
            ErrorCode.IsThrown(LoomErrorCode.NewEpoch)
        );
    }

    [Test]
    public async Task A_quiet_watch_is_told_of_progress_where_it_asks_for_it()
    {
        await using LoomStore store = ImmediateNode.OpenStore(
            out _,
            new LoomOptions { WatchProgressInterval = TimeSpan.FromMilliseconds(100) }
        );
        await store.PutAsync(B, B);
        bool isTold = false;
        await foreach (
            WatchBatch batch in store.WatchAsync(
                new WatchQuery(KeyRange.Single(A)) { IncludeProgress = true },
                limit.Token
            )
        )
        {
            if (!batch.IsProgress)
            {
                Assert.That(batch.Events.Select(Text), Is.EqualTo(["3 put a=a"]));
                break;
            }

            Assert.That(batch.Revision.Number, Is.EqualTo(2));
            if (!isTold)
            {
                isTold = true;
                await store.PutAsync(A, A);
            }
        }

        Assert.That(isTold, Is.True);
    }

    [Test]
    public async Task Large_previous_values_come_in_small_batches_and_before_a_mark_of_progress([Values] bool isLive)
    {
        const int Keys = 9;
        await using LoomStore store = ImmediateNode.OpenStore();
        await using LoomWatchStream stream = store.OpenWatches();
        WatchQuery deletes = new(KeyRange.All) { IncludePrevious = true, IncludePuts = false };
        stream.Add(1, isLive ? deletes : KeyRange.Single(B));
        for (int i = 0; i < Keys; i++)
        {
            await store.PutAsync(A, new byte[600_000]);
            await store.DeleteAsync(KeyRange.Single(A));
        }

        stream.Add(2, isLive ? KeyRange.Single(B) : deletes with { From = new Revision(1) });
        List<long> revisions = [];
        while (revisions.Count < Keys)
        {
            _ = stream.RequestProgress();
            await stream.WaitToReadAsync();
            Assert.That(stream.TryRead(out WatchMessage? message));
            WatchBatch batch = message!.Batch!;
            Assert.That(batch.Events.Count, Is.InRange(1, 2));
            Assert.That(batch.Events.Select(one => one.Previous?.Value.Length), Is.All.EqualTo(600_000));
            revisions.AddRange(batch.Events.Select(one => one.KeyValue.ModRevision.Number));
            Assert.That(batch.Revision.Number, Is.InRange(revisions[^1], revisions[^1] + 1));
        }

        Assert.That(revisions, Is.Ordered.And.Unique);
    }

    [Test]
    public async Task Progress_of_a_stream_comes_behind_everything_up_to_it()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await using LoomWatchStream stream = store.OpenWatches();
        Assert.That(stream.RequestProgress(), Is.False, "nobody watches");
        stream.Add(1, new WatchQuery(KeyRange.Single(A)));
        stream.Add(2, new WatchQuery(KeyRange.All));
        for (int i = 0; i < 100; i++)
        {
            await store.PutAsync(i % 2 == 0 ? A : B, A);
        }

        Assert.That(stream.RequestProgress(), Is.True);
        await store.PutAsync(A, A);
        Dictionary<long, int> counts = new() { [1] = 0, [2] = 0 };
        WatchMessage? message;
        do
        {
            message = await stream.NextAsync();
            if (message.Watch is { } id)
            {
                counts[id] += message.Batch!.Events.Count(change => change.KeyValue.ModRevision.Number <= 101);
            }
        } while (message.Watch is not null);
        Assert.That(message.Batch!.IsProgress, Is.True);
        Assert.That(message.Batch.Revision.Number, Is.EqualTo(101));
        Assert.That((counts[1], counts[2]), Is.EqualTo((50, 100)));
        stream.Add(3, new WatchQuery(KeyRange.All) { From = new Revision(5000) });
        Assert.That(stream.RequestProgress(), Is.False, "one waits for a revision that is not written yet");
        Assert.That(() => stream.Add(3, new WatchQuery(KeyRange.All)), Throws.ArgumentException);
        Assert.That((stream.Remove(3), stream.Remove(3)), Is.EqualTo((true, false)));
    }

    /// <summary>
    /// Writers race with readers that begin at any time, of which some are so slow that they read the history: nobody
    /// may miss, repeat or tear a revision.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task Racing_writes_and_slow_readers_miss_nothing()
    {
        const int Writes = 12_000;
        await using LoomStore store = ImmediateNode.OpenStore();
        Task[] writers =
        [
            .. Enumerable
                .Range(0, 3)
                .Select(writer =>
                    Task.Run(async () =>
                    {
                        for (int i = 0; i < Writes / 3; i++)
                        {
                            byte[] key = Encoding.UTF8.GetBytes(
                                string.Create(CultureInfo.InvariantCulture, $"k{i % 50}")
                            );
                            await store.CommitAsync(t =>
                            {
                                t.Put(One(key, 1), key);
                                t.Put(One(key, 2), key);
                            });
                        }
                    })
                ),
        ];
        Task[] readers =
        [
            .. Enumerable.Range(0, 8).Select(reader => Task.Run(() => FollowAsync(store, reader, 1 + Writes))),
        ];
        await Task.WhenAll([.. writers, .. readers]).WaitAsync(limit.Token);
        Assert.That(store.Status.Revision.Number, Is.EqualTo(1 + Writes));
        await Wait.UntilAsync(() => store.Status.WatchCount == 0);
    }

    private static byte[] One(byte[] key, byte number) => [.. key, number];

    private async Task FollowAsync(LoomStore store, int reader, long last)
    {
        Random random = new(reader);
        long through = random.Next(1, 500);
        await foreach (WatchBatch batch in store.WatchAsync(KeyRange.All, new Revision(through + 1), limit.Token))
        {
            for (int i = 0; i < batch.Events.Count; i++)
            {
                long expected = through + 1 + (i / 2);
                if (
                    batch.Events[i].KeyValue.ModRevision.Number != expected
                    || batch.Events[i].KeyValue.Key.Span[^1] != 1 + (i % 2)
                )
                {
                    Assert.Fail($"reader {reader} got {Text(batch.Events[i])} where revision {expected} was due");
                }
            }

            Assert.That(batch.Revision.Number, Is.EqualTo(through + (batch.Events.Count / 2)));
            through = batch.Revision.Number;
            if (through >= last)
            {
                return;
            }

            if (reader >= 4 && random.Next(4) == 0)
            {
                await Task.Delay(random.Next(1, 30), limit.Token);
            }
        }
    }

    private static async Task<List<string>> TakeAsync(IAsyncEnumerable<WatchBatch> watch, int count)
    {
        List<string> seen = [];
        await foreach (WatchBatch batch in watch)
        {
            seen.AddRange(batch.Events.Select(Text));
            if (seen.Count >= count)
            {
                break;
            }
        }

        return seen;
    }

    private static string Text(WatchEvent change)
    {
        string key = Encoding.UTF8.GetString(change.KeyValue.Key.Span);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{change.KeyValue.ModRevision} {(change.Kind == WatchEventKind.Put ? $"put {key}={Encoding.UTF8.GetString(change.KeyValue.Value.Span)}" : $"delete {key}")}"
        );
    }
}
