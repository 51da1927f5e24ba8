using Loom.Core.Subscriptions;
using Loom.Core.Tests.Records;
using Loom.Store.Tests.Hosting;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Subscriptions;

/// <summary>Goal: a target gets a copy and then each change, whatever fails. Several tests are faults that other databases have had.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SubscriptionTests : IAsyncDisposable
{
    private readonly LoomStore store;
    private readonly ImmediateNode node;
    private readonly LoomMap<int, int> map;
    private readonly Mirror<int> target = new();

    public SubscriptionTests()
    {
        store = ImmediateNode.OpenStore(out node);
        map = store.Map<int, int>("m");
    }

    public ValueTask DisposeAsync() => store.DisposeAsync();

    [Test]
    public async Task The_copy_shows_one_revision_although_records_change_and_a_page_fails()
    {
        await FillAsync(2100);
        int pages = 0;
        target.Before = async batch =>
        {
            if (batch.Changes.Count > 0 && ++pages == 2)
            {
                await map.PutAsync(2050, -1);
                await map.DeleteAsync(2051);
                throw new IOException("The database is away.");
            }
        };

        await using IAsyncDisposable running = target.Run(map);
        await Wait.UntilAsync(() => target.Changes.Length == 2);

        SubscriptionBatch<int, int>[] copy = [.. target.Batches.Where(batch => batch.CopyReason is not null)];
        Assert.That(
            copy.Select(batch => (batch.Changes.Count, batch.EndsCopy)),
            Is.EqualTo(new[] { (0, false), (1000, false), (1000, false), (100, true) })
        );
        Assert.That(
            copy.SelectMany(batch => batch.Changes).Select(change => change.Value),
            Is.EqualTo(Enumerable.Range(0, 2100))
        );
        Assert.That(
            target.Changes.Select(change => (change.Kind, change.Previous!.Value)),
            Is.EqualTo(new[] { (WatchEventKind.Put, 2050), (WatchEventKind.Delete, 2051) })
        );
        await target.EqualsAsync(map);
    }

    [Test]
    public async Task Concurrent_transactions_arrive_whole_and_in_order_while_three_processes_fail_by_turns()
    {
        int calls = 0;
        target.Before = async _ =>
        {
            await Task.Yield();
            FailEvery(7);
        };
        target.After = _ => FailEvery(5);
        await using IAsyncDisposable one = target.Run(map),
            two = target.Run(map),
            three = target.Run(map);
        await target.EqualsAsync(map);

        await Task.WhenAll(Enumerable.Range(0, 4).Select(writer => Task.Run(() => WriteAsync(writer))));

        await Wait.UntilAsync(() => target.Changes.Length >= 4 * 30 * 2);
        Revision[] revisions = [.. target.Changes.Select(change => change.Revision)];
        Assert.That(revisions, Has.Length.EqualTo(240).And.Ordered);
        Assert.That(
            target
                .Batches.SelectMany(batch => batch.Changes.CountBy(change => change.Revision))
                .Select(group => group.Value),
            Has.All.EqualTo(2)
        );
        Assert.That(target.Copies, Has.Length.EqualTo(1));
        await target.EqualsAsync(map);

        void FailEvery(int nth)
        {
            if (Interlocked.Increment(ref calls) % nth == 0)
            {
                throw new IOException("The database is away.");
            }
        }

        async Task WriteAsync(int writer)
        {
            for (int i = 0; i < 30; i++)
            {
                await store.CommitAsync(t =>
                {
                    t.Put(map, writer, i);
                    t.Put(map, 100 + writer, i);
                });
                await Task.Delay(1);
            }
        }
    }

    [Test]
    public async Task Only_success_moves_the_position_and_a_restart_skips_no_transaction([Values] bool keepsPosition)
    {
        Mirror<int> topic = new() { KeepsPosition = keepsPosition };
        await using (topic.Run(map))
        {
            await topic.EqualsAsync(map);
            await map.PutAsync(1, 1);
            await topic.EqualsAsync(map);
            int failures = 0;
            topic.Before = _ => Task.FromException(new IOException($"Failure {Interlocked.Increment(ref failures)}"));
            await map.PutAsync(2, 2);
            await Wait.UntilAsync(() => Volatile.Read(ref failures) > 3);
            Assert.That(store.Subscriptions().Single().Error, Is.EqualTo(nameof(IOException)));
        }

        topic.Before = _ => Task.CompletedTask;
        await map.PutAsync(3, 3);
        await using IAsyncDisposable again = topic.Run(map);
        await topic.EqualsAsync(map);

        Assert.That(topic.Changes.Select(change => change.Key), Is.EqualTo(new[] { 1, 2, 3 }));
        await Wait.UntilAsync(() => store.Subscriptions() is [{ Error: null, LagSeconds: 0, IsRunning: true }]);
    }

    [TestCase(true, 1)]
    [TestCase(false, 2)]
    public async Task A_crash_after_the_commit_repeats_the_batch_only_if_the_target_keeps_no_position(
        bool keepsPosition,
        int times
    )
    {
        Mirror<int> topic = new() { KeepsPosition = keepsPosition };
        await using IAsyncDisposable running = topic.Run(map);
        await topic.EqualsAsync(map);
        topic.After = _ =>
        {
            topic.After = _ => { };
            throw new IOException("The response was lost.");
        };

        await map.PutAsync(1, 1);
        await topic.EqualsAsync(map);
        await map.PutAsync(2, 2);
        await topic.EqualsAsync(map);

        Assert.That(topic.Changes.Count(change => change.Key == 1), Is.EqualTo(times));
    }

    [Test]
    public async Task A_change_has_the_whole_record_and_an_expiry_is_a_delete()
    {
        LoomMap<int, User> users = store.Map<int, User>("users");
        User large = new("a", 1, new string('x', 100_000));
        await users.PutAsync(1, large, TimeSpan.FromDays(1));
        Mirror<User> table = new();
        await using IAsyncDisposable running = table.Run(users);
        await table.EqualsAsync(users);

        await users.UpdateAsync(1, old => old! with { Age = 2 });
        await store.PassAsync(node, TimeSpan.FromDays(2));

        await Wait.UntilAsync(() => table.Changes.Length == 2);
        Assert.That(table.Changes.Select(change => change.Value), Is.EqualTo(new[] { large with { Age = 2 }, null }));
    }

    [Test]
    public async Task A_process_that_was_paused_in_its_handler_cannot_undo_what_its_successor_has_done()
    {
        TaskCompletionSource paused = new(),
            resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using (target.Run(map))
        {
            await target.EqualsAsync(map);
            target.Before = _ => paused.TrySetResult() ? resumed.Task : Task.CompletedTask;
            await map.PutAsync(1, 1);
            await paused.Task.WaitAsync(Wait.Timeout);
            await store.Leases.RevokeAsync((await store.Leases.ListAsync()).Ids.Single());
            await map.PutAsync(1, 2);
            await using (target.Run(map))
            {
                await target.EqualsAsync(map);
            }

            resumed.SetResult();
            await map.PutAsync(2, 2);
            await target.EqualsAsync(map);
        }

        Assert.That(target.Changes.Select(change => change.Value), Is.EqualTo(new[] { 1, 2, 2 }));
    }

    [Test]
    public async Task It_waits_at_a_value_that_it_cannot_read_until_the_record_is_corrected(
        [Values] bool isInCopy,
        [Values] bool isDeleted
    )
    {
        WarningLines log = new();
        SubscriptionOptions options = Mirror<int>.Options();
        options.LoggerFactory = log;
        byte[] key = map.Layout.KeyOf(map.Layout.IdOf(7));
        await (isInCopy ? store.PutAsync(key, "{broken"u8.ToArray()) : Task.CompletedTask);
        await using IAsyncDisposable running = target.Run(map, options);
        await (isInCopy ? Task.CompletedTask : target.EqualsAsync(map));
        await store.PutAsync(key, "{broken"u8.ToArray());
        await map.PutAsync(8, 8);
        await Wait.UntilAsync(() =>
            store.Subscriptions() is [{ Error: { } error }] && error.Contains("LOOM1092", StringComparison.Ordinal)
        );
        Assert.That(target.Rows, Is.Empty);

        await (isDeleted ? map.DeleteAsync(7) : (Task)map.PutAsync(7, 7));

        await target.EqualsAsync(map);
        Assert.That(log.Text, Does.Contain("leaves out a change"));
    }

    [Test]
    public async Task A_plain_watch_gets_past_an_old_value_once_the_record_is_corrected()
    {
        Revision broken = await store.PutAsync(map.Layout.KeyOf(map.Layout.IdOf(7)), "{broken"u8.ToArray());
        await Assert.ThatAsync(FirstAsync, Shop.Refused(LoomErrorCode.UnreadableRecord));

        await map.PutAsync(7, 7);

        Assert.That(await FirstAsync(), Is.EqualTo(7));

        async Task<int> FirstAsync()
        {
            await using IAsyncEnumerator<LoomChangeSet<int, int>> changes = map.WatchAsync(broken).GetAsyncEnumerator();
            await changes.MoveNextAsync();
            return changes.Current.Changes.Single().Value;
        }
    }

    [Test]
    public async Task A_deleted_record_of_a_newer_version_is_left_for_a_process_that_can_read_it()
    {
        LoomMap<int, int> newer = store.Map<int, int>("m");
        newer.SetVersion(2, (_, _) => 0);
        await using (target.Run(map))
        {
            await target.EqualsAsync(map);
        }

        await newer.PutAsync(1, 1);
        await newer.DeleteAsync(1);
        await using IAsyncDisposable old = target.Run(map);
        await Wait.UntilAsync(() => store.Subscriptions() is [{ Error: not null }]);
        await using IAsyncDisposable deployed = target.Run(newer);

        await Wait.UntilAsync(() => target.Changes.Length > 0);
        Assert.That(target.Changes[0].Value, Is.EqualTo(1));
    }

    [Test]
    public async Task A_target_that_was_set_back_gets_a_new_copy_and_the_log_says_what_to_check()
    {
        WarningLines log = new();
        SubscriptionOptions options = Mirror<int>.Options();
        options.LoggerFactory = log;
        await using IAsyncDisposable running = target.Run(map, options);
        await target.EqualsAsync(map);
        string? earlier = target.Position;
        await map.PutAsync(1, 1);
        await target.EqualsAsync(map);

        target.Position = earlier;
        await map.PutAsync(2, 2);

        await target.EqualsAsync(map);
        Assert.That(target.Copies, Has.Length.EqualTo(2).And.One.Contains("set back"));
        Assert.That(log.Text, Does.Contain("begins with a copy"));
    }

    [Test]
    public async Task A_handler_that_stores_no_position_is_told_so_and_gets_no_changes()
    {
        await map.PutAsync(1, 1);
        target.After = _ => target.Position = null;
        await using IAsyncDisposable running = target.Run(map);

        await Wait.UntilAsync(() =>
            store.Subscriptions() is [{ Error: { } error }]
            && error.Contains("store batch.Position", StringComparison.Ordinal)
        );
        Assert.That(target.Rows, Is.Empty);

        target.After = _ => { };
        await target.EqualsAsync(map);
    }

    [Test]
    public async Task Deleting_rebuilds_a_running_subscription_and_removes_an_abandoned_one()
    {
        LoomMap<int, int> longer = store.Map<int, int>("m/mirror");
        Mirror<int> other = new();
        await using IAsyncDisposable neighbour = other.Run(longer);
        await using (target.Run(map))
        {
            await target.EqualsAsync(map);
            Assert.That(await map.DeleteSubscriptionAsync("mirror"));
            await Wait.UntilAsync(() => target.Copies.Length == 2);
        }

        await other.EqualsAsync(longer);
        Assert.That(
            store.Subscriptions().Select(one => (one.Name, one.IsRunning)),
            Is.EqualTo(new[] { ("m/mirror", false), ("m/mirror/mirror", true) })
        );
        Assert.That(
            (await map.DeleteSubscriptionAsync("mirror"), await map.DeleteSubscriptionAsync("mirror")),
            Is.EqualTo((true, false))
        );
        Assert.That(store.Subscriptions().Select(one => one.Name), Is.EqualTo(new[] { "m/mirror/mirror" }));
    }

    [Test]
    public async Task A_compaction_at_the_very_next_revision_loses_no_delete()
    {
        await FillAsync(3);
        await using (target.Run(map))
        {
            await target.EqualsAsync(map);
        }

        // The subscription's own writes are revisions too, so the state is moved up to the last one.
        SubscriptionKeys keys = new("m", "mirror");
        SubscriptionState state = SubscriptionState.Read(store.Get(keys.State)!.Value)!;
        long next = store.Status.Revision.Number + 1;
        await store.PutAsync(keys.State, (state with { Done = state.Done with { Revision = next } }).Write());
        await map.DeleteAsync(1);
        await store.Maintenance.CompactAsync(new Revision(next + 1));

        await using IAsyncDisposable again = target.Run(map);
        await target.EqualsAsync(map);
    }

    private async Task FillAsync(int count)
    {
        foreach (int[] keys in Enumerable.Range(0, count).Chunk(50))
        {
            await store.CommitAsync(t => Array.ForEach(keys, key => t.Put(map, key, key)));
        }
    }
}
