using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Client.Tests.Contract;

/// <summary>Goal: what a newcomer writes from habit does what it looks like, or is refused, on each kind of store.</summary>
[OnEachStore(QuickOnClient = true)]
internal sealed class TransactionApiContractTests : ContractFixture
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Test]
    public async Task A_commit_returns_what_its_function_returns_in_each_form()
    {
        string key = Prefix + "n";
        await Store.PutAsync(key, 1);

        int ofAsync = await Store.CommitAsync(async t => await t.GetAsync<int>(key) + 1);
        int ofValueTask = await Store.CommitAsync(t => t.GetAsync<int>(key));
        int ofTask = await Store.CommitAsync(t => t.UpdateAsync<int>(key, n => n + 10));
        string plain = await Store.CommitAsync(t =>
        {
            t.Delete(key);
            return "deleted";
        });
        Revision written = await Store.CommitAsync(t => t.Put(key, 5));

        Assert.That((ofAsync, ofValueTask, ofTask, plain), Is.EqualTo((2, 1, 11, "deleted")));
        Assert.That((await Store.GetRecordAsync<int>(key))!.Revision, Is.EqualTo(written));
    }

    [Test]
    public async Task A_function_whose_result_is_an_unawaited_task_is_refused_until_it_awaits_that()
    {
        async Task WriteAsync(LoomTransaction t)
        {
            t.Put(Prefix + "a", 1);
            await Task.Yield();
            t.Put(Prefix + "b", 2);
        }

        await Assert.ThatAsync(
            () => Store.CommitAsync(t => WriteAsync(t).ConfigureAwait(false)),
            Throws.ArgumentException
        );
        await Assert.ThatAsync(() => Store.CommitAsync(async t => WriteAsync(t)), Throws.ArgumentException);
        await Assert.ThatAsync(
            () => Store.CommitAsync(t => Enumerable.Repeat(t, 2).Select(WriteAsync).ToList()),
            Throws.ArgumentException
        );
        await Assert.ThatAsync(
            () => Store.CommitAsync(t => Enumerable.Range(0, 2).Select(i => Write(t, i))),
            Throws.ArgumentException
        );
        Assert.That(await ShowAllAsync(), Is.Empty);

        await Store.CommitAsync(async t => await WriteAsync(t).ConfigureAwait(false));
        await Store.CommitAsync(t => Enumerable.Range(0, 2).Select(i => Write(t, i)).ToList());
        Assert.That(await ShowAllAsync(), Is.EqualTo("0=0 1=1 a=1 b=2"));

        int Write(LoomTransaction t, int number)
        {
            t.Put($"{Prefix}{number}", number);
            return number;
        }
    }

    [Test]
    public async Task The_envelope_of_a_value_is_refused_and_the_value_inside_it_is_moved()
    {
        string old = Prefix + "old";
        string moved = Prefix + "new";
        await Store.PutAsync(old, "ann");
        KeyValue pair = (await Store.GetAsync(old))!;
        Func<Task>[] mistakes =
        [
            () => Store.CommitAsync(async t => t.Put(moved, await t.GetAsync(old))),
            () => Store.CommitAsync(async t => t.Put(moved, await t.GetRecordAsync<string>(old), Hour)),
            () => Store.CommitAsync(async t => t.Put(moved, await t.RangeAsync(All))),
            () => Store.CommitAsync(t => t.Put(moved, t.GetAsync<string>(old).AsTask())),
            () => Store.PutAsync(moved, new ValueTask<string>("ann")),
            () => Store.PutAsync<object>(moved, new ValueTask<string>("ann")),
            () => Store.PutAsync<object>(moved, pair),
            () => Store.PutAsync(moved, new[] { pair }),
            () => Store.PutAsync(moved, pair, Hour),
            () => Store.UpdateAsync<object>(moved, _ => pair),
            () => Store.Map<int, object>(Prefix + "map").PutAsync(1, pair),
        ];

        foreach (Func<Task> mistake in mistakes)
        {
            await Assert.ThatAsync(async () => await mistake(), Throws.ArgumentException);
        }

        Assert.That(await ShowAllAsync(), Is.EqualTo("old=ann"));
        await Store.CommitAsync(async t =>
        {
            t.Put(moved, (await t.GetAsync(old))!.Value);
            t.Delete(old);
        });
        Assert.That(await ShowAllAsync(), Is.EqualTo("new=ann"));
    }

    [Test]
    public async Task Text_and_bytes_are_stored_as_they_are_whatever_their_static_type()
    {
        await Store.PutAsync<object>(Prefix + "a", "ann");
        await Store.PutAsync<IComparable>(Prefix + "b", "bob", Hour);
        await Store.CommitAsync(t => t.Put<object>(Prefix + "c", "cy"u8.ToArray()));
        await Store.PutAsync<object>(Prefix + "d", new[] { 1 });
        await Store.UpdateAsync<object>(Prefix + "a", old => old + "!");

        Assert.That(await ShowAllAsync(), Is.EqualTo("a=ann! b=bob c=cy d=[1]"));
        Assert.That(await Store.GetAsync<object>(Prefix + "a"), Is.EqualTo("ann!"));
        Assert.That(await Store.GetAsync<IComparable>(Prefix + "b"), Is.EqualTo("bob"));
    }

    [Test]
    public async Task Puts_with_a_time_to_live_commit_with_the_rest_and_expire_with_their_index_entries()
    {
        LoomMap<int, string> map = Store.Map<int, string>(Prefix + "map");
        map.AddIndex("text", text => text);
        await Store.CommitAsync(async t =>
        {
            t.Put(Prefix + "stays", 1);
            t.Put(Prefix + "session", 1, Hour * 3);
            t.Put(map, 1, "ann", Hour * 5);

            // An update keeps the time to live, also one whose lease is not granted yet.
            await t.UpdateAsync<int>(Prefix + "session", n => n + 1);
            await t.UpdateAsync(map, 1, text => text + "!");
        });

        LeaseId ofKey = (await Store.GetAsync(Prefix + "session"))!.Lease;
        LeaseId ofRecord = (await Store.RangeAsync(KeyRange.Prefix(Prefix + "map/r/"))).KeyValues.Single().Lease;
        Assert.That((await Store.Leases.GetAsync(ofKey)).TimeToLive, Is.InRange(Hour * 3, Hour * 3.1));
        Assert.That((await Store.Leases.GetAsync(ofRecord)).TimeToLive, Is.InRange(Hour * 5, Hour * 5.2));
        Assert.That(await map.Where(text => text == "ann!").KeysThroughAsync("text"), Is.EqualTo([1]));

        await Store.Leases.RevokeAsync(ofKey);
        await Store.Leases.RevokeAsync(ofRecord);
        Assert.That(await map.ContainsKeyAsync(1), Is.False);
        Assert.That(await map.OrderBy(text => text).KeysThroughAsync("text"), Is.Empty);
        Assert.That(
            (await Store.GetAsync<int?>(Prefix + "session"), await Store.GetAsync<int>(Prefix + "stays")),
            Is.EqualTo(((int?)null, 1))
        );

        // The process still knows the revoked lease, so this commit is refused once, and runs again with a new one.
        await Store.CommitAsync(t => t.Put(Prefix + "session", 7, Hour * 3));
        Assert.That(
            (await Store.GetAsync(Prefix + "session"))!.Lease,
            Is.Not.EqualTo(ofKey).And.Not.EqualTo(LeaseId.None)
        );
    }

    [Test]
    public async Task A_query_is_enumerated_and_a_map_says_whether_it_has_a_key()
    {
        LoomMap<int, int> map = Store.Map<int, int>(Prefix + "map");
        await Task.WhenAll(map.PutAsync(1, 0), map.PutAsync(2, 20));

        Assert.That(await map.ToListAsync(), Is.EqualTo([0, 20]));
        Assert.That((await map.ContainsKeyAsync(1), await map.ContainsKeyAsync(3)), Is.EqualTo((true, false)));

        await Store.PutAsync(Prefix + "empty", "");
        Assert.That(
            (await Store.ExistsAsync(Prefix + "empty"), await Store.ExistsAsync(Prefix + "e")),
            Is.EqualTo((true, false))
        );
    }

    [Test]
    public async Task Each_comparison_includes_the_ends_that_its_name_says()
    {
        LoomMap<int, string> map = Store.Map<int, string>(Prefix + "map");
        map.AddIndex("text", text => text);
        foreach ((int key, string text) in new[] { "a", "b", "c", "c", "ca" }.Index())
        {
            await map.PutAsync(key, text);
        }

        LoomQuery<int, string> byText = map.OrderBy(text => text);
        LoomQuery<int, string> fromB = byText.Where(text => text.CompareTo("b") >= 0);
        Assert.That(
            await map.Where((key, _) => key >= 1 && key <= 3).Select((key, _) => key).ToListAsync(),
            Is.EqualTo([1, 2, 3])
        );
        Assert.That(
            await fromB.Where(text => text.CompareTo("c") <= 0).KeysThroughAsync("text"),
            Is.EqualTo([1, 2, 3])
        );
        Assert.That(await fromB.Where(text => text.CompareTo("c") < 0).KeysThroughAsync("text"), Is.EqualTo([1]));
        Assert.That(await byText.Where(text => text.CompareTo("c") > 0).KeysThroughAsync("text"), Is.EqualTo([4]));
        Assert.That(
            await byText.Where(text => text.CompareTo("c") <= 0).KeysThroughAsync("text"),
            Is.EqualTo([0, 1, 2, 3])
        );
        Assert.That((await map.Where((key, _) => key > 3).CountAsync(), await map.CountAsync()), Is.EqualTo((1, 5)));
    }

    [Test]
    public async Task A_list_of_a_prefix_shows_one_revision_over_all_its_steps()
    {
        foreach (int[] some in Enumerable.Range(0, 300).Chunk(100))
        {
            await Store.CommitAsync(t => Array.ForEach(some, i => t.Put($"{Prefix}k/{i:D3}", i)));
        }

        List<int> seen = [];
        await foreach (LoomRecord<string, int> record in Store.ListAsync<int>(Prefix + "k/"))
        {
            seen.Add(record.Value);
            if (record.Value == 0)
            {
                await Store.DeleteAsync(Prefix + "k/299");
            }
        }

        Assert.That(seen, Is.EqualTo(Enumerable.Range(0, 300)));
    }

    [Test]
    public async Task A_list_inside_a_transaction_sees_its_writes_and_is_protected()
    {
        TaskCompletionSource listed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource inserted = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<int> commit = Store.CommitAsync(async t =>
        {
            t.Put(Prefix + "k/own", 1);
            int sum = (await Store.ListAsync<int>(Prefix + "k/").ToListAsync()).Sum(record => record.Value);
            listed.TrySetResult();
            await inserted.Task;
            return sum;
        });

        await listed.Task.WaitAsync(Wait.Timeout);
        await Store.PutAsync(Prefix + "k/other", 10);
        inserted.SetResult();

        Assert.That(await commit, Is.EqualTo(11));
    }

    [Test]
    public async Task Asking_a_map_for_a_key_inside_a_transaction_is_protected()
    {
        LoomMap<int, int> map = Store.Map<int, int>(Prefix + "map");
        TaskCompletionSource asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource inserted = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task commit = Store.CommitAsync(async t =>
        {
            t.Put(Prefix + "found", await map.ContainsKeyAsync(1));
            asked.TrySetResult();
            await inserted.Task;
        });

        await asked.Task.WaitAsync(Wait.Timeout);
        await map.PutAsync(1, 1);
        inserted.SetResult();
        await commit;

        Assert.That(await Store.GetAsync<bool>(Prefix + "found"), Is.True);
    }

    [Test]
    public async Task A_range_of_two_strings_has_its_start_and_not_its_end()
    {
        await Task.WhenAll(
            Store.PutAsync(Prefix + "a", 1),
            Store.PutAsync(Prefix + "bz", 2),
            Store.PutAsync(Prefix + "c", 3)
        );
        await Store.DeleteAsync(new KeyRange(Prefix + "a", Prefix + "c"));

        Assert.That(await ShowAllAsync(), Is.EqualTo("c=3"));
        Assert.That(() => new KeyRange("a", ""), Throws.ArgumentException, "etcd would read that as the one key");
    }

    [Test]
    public async Task A_wait_for_a_lock_ends_with_its_timeout_and_leaves_the_queue()
    {
        string name = Prefix + "lock";
        await using (await Store.LockAsync(name, Timeout.InfiniteTimeSpan))
        {
            await Assert.ThatAsync(
                () => Store.LockAsync(name, TimeSpan.FromMilliseconds(10)),
                Throws.TypeOf<TimeoutException>()
            );
            Assert.That(await Store.TryLockAsync(name), Is.Null);
        }

        await Assert.ThatAsync(async () => await Store.LockAsync("loom/mine"), Throws.ArgumentException);
        await using LockHandle next = await Store.LockAsync(name, TimeSpan.MaxValue);
        Assert.That(next.IsHeld, Is.True);
    }
}
