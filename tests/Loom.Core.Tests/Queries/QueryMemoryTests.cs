using System.Runtime.CompilerServices;
using Loom.Core.Runtime;
using Loom.Store.Rules;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Queries;

/// <summary>Goal: any number of queries stays within the memory that they share, and each of them finishes (rule X9).</summary>
[OnEachStore]
internal sealed class QueryMemoryTests
{
    private const int Records = 300;
    private const int Callers = 30;

    [Test]
    public async Task More_open_lists_than_fit_give_each_other_their_memory([Values] bool isSorted)
    {
        QueryMemory memory = QueryMemory.InTests.Value = new(1 << 20) { IdleTime = TimeSpan.Zero };
        LoomMap<int, Item> map = await FillAsync();
        LoomQuery<Item> query = isSorted ? map.OrderBy(one => one.Rank) : map;
        List<IAsyncEnumerator<Item>> lists = [.. Enumerable.Range(0, Callers).Select(_ => query.GetAsyncEnumerator())];

        for (int row = 0; row < Records; row++)
        {
            foreach (IAsyncEnumerator<Item> list in lists)
            {
                Assert.That(
                    await list.MoveNextAsync() ? (isSorted ? list.Current.Rank : list.Current.Count) : -1,
                    Is.EqualTo(row)
                );
            }

            if (row == 0)
            {
                Assert.That(memory.UsedBytes, Is.InRange(memory.MaxBytes / 2, memory.MaxBytes));
                await map.DeleteAsync(Records - 1);
            }
        }

        foreach (IAsyncEnumerator<Item> list in lists)
        {
            Assert.That(await list.MoveNextAsync(), Is.False);
        }

        Assert.That(memory.UsedBytes, Is.Zero);
    }

    [Test]
    public async Task Large_queries_wait_for_their_memory_while_small_ones_and_writes_go_on()
    {
        QueryMemory memory = QueryMemory.InTests.Value = new(400 << 10);
        LoomMap<int, Item> map = await FillAsync();
        MemoryShare rival = new(memory);
        Assert.That(rival.TryCover(memory.MaxBytesInTurn, MemoryClaim.InTurn), Is.True);

        Task<List<Item>>[] pages =
        [
            .. Enumerable
                .Range(0, Callers)
                .Select(i => map.OrderBy(one => one.Rank).Skip(250 + i).Take(1).ToListAsync()),
        ];
        Task<int> groups = map.GroupBy(one => one.Rank).Select(group => group.Key).CountAsync();
        await Wait.UntilAsync(() => memory.WaiterCount == Callers + 1);
        await map.PutAsync(Records, new() { Rank = -1 });
        Assert.That(await map.Take(5).ToListAsync(), Has.Count.EqualTo(5));
        rival.Dispose();

        Assert.That(
            (await Task.WhenAll(pages)).Select(page => page.Single().Rank),
            Is.EqualTo(Enumerable.Range(250, Callers))
        );
        Assert.That((await groups, memory.UsedBytes), Is.EqualTo((Records, 0L)));
    }

    [Test]
    public async Task A_wait_ends_when_no_memory_comes_back_and_the_advice_helps()
    {
        QueryMemory memory = QueryMemory.InTests.Value = new(400 << 10) { MaxStall = TimeSpan.Zero };
        LoomMap<int, Item> map = await FillAsync();
        using MemoryShare rival = new(memory);
        rival.TryCover(memory.MaxBytesInTurn, MemoryClaim.InTurn);

        await Assert.ThatAsync(
            () => map.OrderBy(one => one.Rank).ToListAsync(),
            ErrorCode.IsThrown(LoomErrorCode.Overloaded).And.Message.Contains("Where or Take")
        );
        Assert.That(await map.OrderBy(one => one.Rank).Take(5).ToListAsync(), Has.Count.EqualTo(5));
    }

    [Test]
    public async Task A_sort_waits_for_no_more_memory_than_its_map_can_fill()
    {
        QueryMemory memory = QueryMemory.InTests.Value = new(16 << 20);
        LoomMap<int, Item> map = await FillAsync();
        using MemoryShare rival = new(memory);
        rival.TryCover(memory.MaxBytes, MemoryClaim.Urgent);

        Task<List<Item>> sorted = map.OrderBy(one => one.Rank).ToListAsync();
        await Wait.UntilAsync(() => memory.WaiterCount == 1);
        rival.ShrinkTo(memory.MaxBytesInTurn - (memory.MaxBytesOfOne / 2));

        Assert.That(await sorted, Has.Count.EqualTo(Records));
    }

    [Test]
    public async Task The_objects_that_transactions_keep_count_and_the_advice_helps()
    {
        QueryMemory memory = QueryMemory.InTests.Value = new(1 << 20);
        LoomMap<int, Item> map = SuiteStore.Open().Map<int, Item>("items");
        await map.FillAsync(Enumerable.Range(0, 100).Select(i => new Item { Count = i, Name = new('x', 5000) }));

        await Assert.ThatAsync(
            () => map.Store.CommitAsync(async t => t.Put("all", await CountAsync(t.Query(map)))),
            ErrorCode.IsThrown(LoomErrorCode.Overloaded).And.Message.Contains("Where or Take")
        );
        await map.Store.CommitAsync(async t => t.Put("some", await CountAsync(t.Query(map).Take(30))));

        Assert.That(await map.Store.GetAsync<int?>("all"), Is.Null);
        Assert.That((await map.Store.GetAsync<int>("some"), memory.UsedBytes), Is.EqualTo((30, 0L)));

        static ValueTask<int> CountAsync(LoomQuery<Item> query) => query.AsAsyncEnumerable().CountAsync();
    }

    [Test]
    public async Task A_transaction_that_holds_memory_does_not_wait_for_more()
    {
        QueryMemory memory = QueryMemory.InTests.Value = new(4 << 20) { MaxStall = TimeSpan.MaxValue };
        LoomMap<int, Item> map = SuiteStore.Open().Map<int, Item>("items");
        await map.FillAsync(Enumerable.Range(0, 100).Select(i => new Item { Count = i, Name = new('x', 5000) }));

        await Assert.ThatAsync(
            () =>
                map.Store.CommitAsync(async t =>
                {
                    await t.Query(map).Take(50).ToListAsync();
                    using MemoryShare rival = new(memory);
                    rival.TryCover(memory.MaxBytes - memory.UsedBytes, MemoryClaim.Urgent);
                    await t.Query(map).OrderBy(one => one.Count).ToListAsync();
                }),
            ErrorCode.IsThrown(LoomErrorCode.Overloaded).And.Message.Contains("cannot wait")
        );
        Assert.That(memory.UsedBytes, Is.Zero);
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task Later_queries_pass_a_waiter_only_while_older_ones_keep_it_out()
    {
        QueryMemory memory = new(80 << 20);
        using MemoryShare open = new(memory);
        using MemoryShare first = new(memory);
        using MemoryShare passing = new(memory);
        using MemoryShare late = new(memory);
        await open.WaitAsync(40 << 20, default);
        Task firstWait = first.WaitAsync(60 << 20, default);

        await passing.WaitAsync(20 << 20, default);
        open.Dispose();
        Task lateWait = late.WaitAsync(5 << 20, default);
        Assert.That(memory.WaiterCount, Is.EqualTo(2));

        passing.Dispose();
        await Task.WhenAll(firstWait, lateWait);
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_wait_ends_although_an_older_query_keeps_changing_its_memory()
    {
        QueryMemory memory = new(80 << 20) { MaxStall = TimeSpan.FromMilliseconds(300) };
        using MemoryShare older = new(memory);
        using MemoryShare waiter = new(memory);
        await older.WaitAsync(40 << 20, default);
        Task waiting = waiter.WaitAsync(60 << 20, default);

        await Wait.UntilAsync(() =>
        {
            older.ShrinkTo(39 << 20);
            older.TryCover(40 << 20, MemoryClaim.Spare);
            return waiting.IsCompleted;
        });

        await Assert.ThatAsync(() => waiting, ErrorCode.IsThrown(LoomErrorCode.Overloaded));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_full_queue_refuses_at_once_and_a_cancelled_waiter_leaves_it()
    {
        QueryMemory memory = new(1 << 20);
        using MemoryShare rival = new(memory);
        rival.TryCover(memory.MaxBytes, MemoryClaim.Urgent);
        using CancellationTokenSource cancel = new();
        Task[] waiting =
        [
            .. Enumerable
                .Range(0, QueryMemory.MaxWaiters)
                .Select(_ => new MemoryShare(memory).WaitAsync(1000, cancel.Token)),
        ];

        await Assert.ThatAsync(
            () => new MemoryShare(memory).WaitAsync(1000, default),
            ErrorCode.IsThrown(LoomErrorCode.Overloaded)
        );
        await cancel.CancelAsync();

        await Assert.ThatAsync(() => Task.WhenAll(waiting), Throws.InstanceOf<OperationCanceledException>());
        Assert.That((memory.WaiterCount, memory.UsedBytes), Is.EqualTo((0, memory.MaxBytes)));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task An_abandoned_list_gives_its_memory_back()
    {
        QueryMemory memory = QueryMemory.InTests.Value = new(1 << 20);
        await AbandonAsync(await FillAsync(), memory);

        await Wait.UntilAsync(() =>
        {
            GC.Collect();
            return memory.UsedBytes == 0;
        });

        [MethodImpl(MethodImplOptions.NoInlining)]
        static async Task AbandonAsync(LoomMap<int, Item> map, QueryMemory memory)
        {
            await map.OrderBy(one => one.Rank).GetAsyncEnumerator().MoveNextAsync();
            Assert.That(memory.UsedBytes, Is.Positive);
        }
    }

    private static async Task<LoomMap<int, Item>> FillAsync()
    {
        ScanStep.RecordsInStep.Value = 100;
        LoomMap<int, Item> map = SuiteStore.Open().Map<int, Item>("items");
        await map.FillAsync(Enumerable.Range(0, Records).Select(i => new Item { Count = i, Rank = i * 77 % Records }));
        return map;
    }
}
