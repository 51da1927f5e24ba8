using System.Transactions;
using Loom.Jobs;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>Code that looks right either does what it says, or is refused with advice that works.</summary>
[OnEachStore]
internal sealed class EverydayMistakeTests
{
    [Test]
    public async Task A_put_keeps_the_time_to_live_only_of_a_record_that_the_function_has_got([Range(0, 9)] int way)
    {
        const int FirstThatReturnsIt = 7;
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Item> seats = store.Map<int, Item>("seats");
        seats.AddIndex("state", seat => seat.Name);
        await seats.PutAsync(1, new("held", 1));
        await seats.PutAsync(2, new("held", 2), TimeSpan.FromMinutes(10));
        Func<LoomTransaction, Task>[] reads =
        [
            async _ => await seats.CountAsync(),
            async t => await t.RangeAsync(new(KeyRange.Prefix("seats/r/")) { CountOnly = true }),
            async t => await t.RangeAsync(new(KeyRange.Prefix("seats/r/")) { Limit = 1 }),
            async _ => await seats.Where(seat => seat.Count > 0).CountAsync(),
            async _ => await seats.OrderBy(seat => seat.Name).SumAsync(seat => seat.Count),
            async _ => await seats.FirstOrDefaultAsync(),
            async _ => await seats.OrderBy(seat => seat.Name).Where(seat => seat.Count != 2).KeysAsync(),
            async _ => await seats.OrderBy(seat => seat.Name).KeysAsync(),
            async _ => await seats.ToPageAsync(2),
            async _ => await seats.GetAsync(await seats.MaxAsync(seat => seat.Count)),
        ];

        await store.CommitAsync(async t =>
        {
            t.Put(seats, 3, new("sold", 0));
            await reads[way](t);
            t.Put(seats, 2, new("sold", 2));
        });

        KeyValue sold = (await store.GetAsync(RecordKey("seats", 2)))!;
        Assert.That(sold.Lease != LeaseId.None, Is.EqualTo(way >= FirstThatReturnsIt));
    }

    [Test]
    public async Task A_time_to_live_that_has_just_run_out_does_not_mean_never()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> map = store.Map<int, int>("m");
        Func<TimeSpan, Task>[] writes =
        [
            time => store.PutAsync("a", 1, time),
            time => map.PutAsync(1, 1, time),
            time => map.InsertAsync(2, 1, time),
            time => map.PutIfUnchangedAsync(3, 1, default, time),
            time => store.CommitAsync(t => t.Put("b", 1, time)),
            time => store.CommitAsync(t => t.Insert(map, 4, 1, time)),
        ];

        foreach (Func<TimeSpan, Task> write in writes)
        {
            await Assert.ThatAsync(
                () => write(TimeSpan.FromMilliseconds(-1)),
                Throws.TypeOf<ArgumentOutOfRangeException>().With.Message.Contains("TimeSpan.MaxValue")
            );
            await write(TimeSpan.MaxValue);
        }
    }

    [Test]
    public async Task A_load_of_records_without_ids_is_refused()
    {
        LoomMap<int, Item> items = SuiteStore.Open().Map<int, Item>("items");
        Item[] records = [new("a", 0), new("b", 0)];

        await Assert.ThatAsync(() => items.LoadAsync(records, item => item.Count), Throws.ArgumentException);

        Assert.That(await items.CountAsync(), Is.Zero);
        Assert.That(await items.LoadAsync(records.DistinctBy(item => item.Count), item => item.Count), Is.EqualTo(1));
    }

    [Test]
    public async Task A_write_in_a_transaction_scope_is_refused_unless_the_scope_is_suppressed(
        [Values] bool isCompleted
    )
    {
        ILoomStore store = SuiteStore.Open();
        Func<Task>[] writes =
        [
            () => store.PutAsync("a", 1),
            () => store.DeleteAsync("a"),
            () => store.IncrementAsync("a", 1),
            () => store.Map<int, int>("m").PutAsync(1, 1, TimeSpan.FromHours(1)),
            () => store.CommitAsync(t => t.Put("a", 1)),
            () => new JobQueue(store, "q").EnqueueAsync(1, JobTesting.Plain),
        ];

        foreach (Func<Task> write in writes)
        {
            using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);
            using (new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled))
            {
                await write();
            }

            if (isCompleted)
            {
                scope.Complete();
            }

            await Assert.ThatAsync(() => write(), Throws.InvalidOperationException.With.Message.Contains("Suppress"));
        }
    }

    [Test]
    public async Task Reads_ids_and_locks_work_in_a_transaction_scope()
    {
        ILoomStore store = SuiteStore.Open();
        using TransactionScope scope = new(TransactionScopeAsyncFlowOption.Enabled);

        await using (await store.LockAsync("door"))
        {
            Assert.That(await store.NextIdAsync("ids"), Is.EqualTo(1));
            Assert.That(await store.GetAsync<long>("loom/ids/ids"), Is.Positive);
        }

        await using LockHandle? again = await store.TryLockAsync("door");
        Assert.That(again, Is.Not.Null);
    }

    [Test]
    public async Task Code_that_waits_for_its_own_lock_gets_an_error([Values] bool hasTimeout)
    {
        ILoomStore store = SuiteStore.Open();
        LoomLock door = new(store, "door", new() { TimeToLive = TimeSpan.FromMilliseconds(50) });
        await using LockHandle held = await (
            hasTimeout ? store.LockAsync("door", TimeSpan.FromHours(1)) : store.LockAsync("door")
        );
        Task<LockHandle?> patient = store.TryLockAsync("door", Timeout.InfiniteTimeSpan);

        await Assert.ThatAsync(
            () => door.AcquireAsync(),
            Throws.InvalidOperationException.With.Message.Contains("'door'")
        );

        Assert.That(held.IsHeld);
        await held.DisposeAsync();
        await (await patient)!.DisposeAsync();
        await (await door.AcquireAsync()).DisposeAsync();
    }
}
