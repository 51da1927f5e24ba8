using Loom.Core.Records;
using Loom.Core.Runtime;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>Updates: one call, applied once, and without a storm of failed transactions.</summary>
[OnEachStore]
internal sealed class UpdateTests
{
    /// <summary>On a real node, where a write takes long enough for callers to meet. The log counts the attempts.</summary>
    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task A_thousand_increments_of_one_key_by_a_hundred_callers_take_at_most_1100_transactions()
    {
        string directory = Directory.CreateTempSubdirectory("loom-typed-").FullName;
        try
        {
            await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });
            await store.PutAsync("count", 0);
            int transactions = 0;
            long firstEntry = store.Status.Raft.LastIndex;

            // Each run of a function is followed by one transaction. Views of callers share the queue.
            await Task.WhenAll(
                Enumerable
                    .Range(0, 100)
                    .Select(_ =>
                        Task.Run(async () =>
                        {
                            ILoomStore view = store.As(LoomIdentity.Anonymous);
                            for (int i = 0; i < 10; i++)
                            {
                                await view.UpdateAsync<int>("count", old =>
                                {
                                    Interlocked.Increment(ref transactions);
                                    return old + 1;
                                });
                            }
                        })
                    )
            );

            Assert.That(store.Get<int>("count"), Is.EqualTo(1000));
            Assert.That(transactions, Is.InRange(1000, 1100));
            Assert.That(store.Status.Raft.LastIndex - firstEntry, Is.AtMost(1100));

            firstEntry = store.Status.Raft.LastIndex;
            LoomMap<int, int> map = new(store, "map");
            await Task.WhenAll(
                Enumerable
                    .Range(0, 40)
                    .Select(i =>
                        store.CommitAsync(async t =>
                        {
                            // Both orders of the keys: the turns must not lock each other out.
                            await t.UpdateAsync(map, i % 2, old => old + 1);
                            await t.UpdateAsync(map, 1 - (i % 2), old => old + 1);
                        })
                    )
            );
            Assert.That((map.Get(0), map.Get(1)), Is.EqualTo((40, 40)));
            Assert.That(store.Status.Raft.LastIndex - firstEntry, Is.AtMost(100), "820 without the queue");
            await Wait.UntilAsync(() => CommitQueue.Of(store).KeyCount == 0);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task An_update_that_another_process_overtakes_runs_again_on_the_new_value([Values] bool deduplicates)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        node.Deduplicates = deduplicates;
        ILoomStore slow = BeforeFirstTransaction(store, async () => await store.IncrementAsync("n", 10));

        Assert.That(await slow.IncrementAsync("n", 1), Is.EqualTo(11));
        Assert.That(store.Get<long>("n"), Is.EqualTo(11));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task An_unknown_outcome_reaches_the_caller_and_the_function_is_applied_once([Range(0, 2)] int way)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        LoomMap<string, int> map = new(store, "m");
        int runs = 0;
        int Increment(int old) => old + Math.Sign(++runs);
        Func<Task>[] ways =
        [
            async () => await store.UpdateAsync<int>("m/r/n", Increment),
            async () => await map.UpdateAsync("n", Increment),
            async () => await store.CommitAsync(async t => await t.UpdateAsync(map, "n", Increment)),
        ];

        await map.PutAsync("first", 0);
        node.LostResponse = () => Unknown;
        Assert.That(async () => await ways[way](), Throws.TypeOf<OutcomeUnknownException>());
        Assert.That((runs, map.Get("n")), Is.EqualTo((1, 1)));

        node.LostResponse = null;
        await ways[way]();
        Assert.That(map.Get("n"), Is.EqualTo(2), "the turn was given back");
    }

    [Test]
    public async Task A_replica_that_is_behind_does_not_decide_against_a_write()
    {
        ILoomStore store = SuiteStore.Open();
        ILoomStore behind = OtherProcess.Of(store);
        LoomMap<int, User> users = new(behind, "users");
        users.AddIndex("email", user => user.Email, unique: true);
        await store.PutAsync("stock", 0);
        Revision then = await users.PutAsync(1, new User("a", 1));
        await store.PutAsync("stock", 1);
        Revision now = await users.PutAsync(1, new User("b", 1));
        static int Sell(int stock) => stock > 0 ? stock - 1 : throw new InvalidOperationException("sold out");

        ((OtherProcess)behind).BehindAt = then.Number;
        Assert.That(await behind.UpdateAsync<int>("stock", Sell), Is.Zero);
        Assert.That(async () => await behind.UpdateAsync<int>("stock", Sell), Throws.InvalidOperationException);

        ((OtherProcess)behind).BehindAt = then.Number;
        await users.PutAsync(2, new User("a", 2));

        ((OtherProcess)behind).BehindAt = then.Number;
        Assert.That(await users.PutIfUnchangedAsync(1, new User("c", 1), now), Is.Not.Null);
        Assert.That(await users.PutIfUnchangedAsync(1, new User("d", 1), now), Is.Null);
        Assert.That(await users.PutIfUnchangedAsync(1, new User("d", 1), default), Is.Null);
        Assert.That((await users.GetAsync(1))!.Email, Is.EqualTo("c"));
    }

    [Test]
    public async Task An_update_that_returns_null_deletes()
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("a", new Item("a", 1));
        Assert.That(await store.UpdateAsync<Item>("a", _ => null), Is.Null);
        Assert.That(store.RawKeys(), Is.Empty);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task An_update_that_always_loses_gives_up()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<string, int> winner = new(store, "m");
        ILoomStore unlucky = OtherProcess.Of(store, call =>
        {
            if (call == nameof(ILoomStore.TransactAsync))
            {
                winner.PutAsync("n", 7).GetAwaiter().GetResult();
            }
        });
        LoomMap<string, int> map = new(
            unlucky,
            "m",
            new LoomMapOptions { ContentionTimeout = TimeSpan.FromMilliseconds(1) }
        );

        Assert.That(async () => await map.UpdateAsync("n", old => old + 1), Refused(LoomErrorCode.Conflict));
        Assert.That(await map.GetAsync("n"), Is.EqualTo(7));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task The_queue_of_a_key_is_bounded_keeps_its_order_and_forgets_those_who_left()
    {
        KeyedLock turns = new(TypedErrors.NoTurn, TypedErrors.QueueFull);
        TimeSpan patient = TimeSpan.FromHours(1);
        using CancellationTokenSource cancel = new();
        await turns.EnterAsync("a", patient, default);
        Assert.That(async () => await turns.EnterAsync("a", TimeSpan.Zero, default), Refused(LoomErrorCode.Overloaded));
        Task cancelled = turns.EnterAsync("a", patient, cancel.Token).AsTask();
        await cancel.CancelAsync();
        Assert.That(async () => await cancelled, Throws.InstanceOf<OperationCanceledException>());

        Task[] waiting =
        [
            .. Enumerable
                .Range(1, KeyedLock.MaxCallers - 1)
                .Select(_ => turns.EnterAsync("a", patient, default).AsTask()),
        ];
        Assert.That(async () => await turns.EnterAsync("a", patient, default), Refused(LoomErrorCode.Overloaded));
        foreach (Task next in waiting)
        {
            turns.Leave("a");
            await next.WaitAsync(TimeSpan.FromMinutes(1));
        }

        turns.Leave("a");
        Assert.That(turns.Count, Is.Zero);
    }
}
