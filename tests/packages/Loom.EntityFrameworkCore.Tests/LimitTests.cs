using System.Data;
using Loom.Core.Runtime;
using Loom.EntityFrameworkCore.Tests.Support;
using Loom.TestSupport;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests;

/// <summary>Goal: lists, transactions and queues for a row stay within their bounds.</summary>
public sealed class LimitTests : ShopTests
{
    private const int Budget = 256 << 10;

    [Test]
    public async Task A_long_list_counts_against_the_memory_of_its_query()
    {
        await SaveAsync(new Product());
        int[] ids = [.. Enumerable.Range(1, 20_000)];

        Assert.That(await Open().Products.CountAsync(one => ids.Contains(one.Id)), Is.EqualTo(1));
        Assert.That(
            await StateOfAsync(() => Small().Products.CountAsync(one => ids.Contains(one.Id))),
            Is.EqualTo(LoomSqlStates.OutOfMemory)
        );
    }

    [Test]
    public async Task The_rows_that_savepoints_keep_count_until_the_transaction_rolls_back_to_one()
    {
        await SaveAsync(new Product());
        ShopDb db = Small();
        await db.Database.BeginTransactionAsync();

        string state = await StateOfAsync(async () =>
        {
            for (int i = 0; i < 100; i++)
            {
                await db.Database.CurrentTransaction!.CreateSavepointAsync($"s{i}");
                await RenameAsync(new('x', 10_000));
            }
        });

        Assert.That(state, Is.EqualTo(LoomSqlStates.OutOfMemory));
        await db.Database.CurrentTransaction!.RollbackToSavepointAsync("s0");
        await RenameAsync("short");
        await db.Database.CommitTransactionAsync();
        Assert.That((await db.Products.SingleAsync()).Name, Is.EqualTo("short"));

        Task RenameAsync(string name) => db.Products.ExecuteUpdateAsync(set => set.SetProperty(one => one.Name, name));
    }

    [Test]
    public async Task The_reads_of_a_serializable_transaction_count()
    {
        await SaveManyAsync(Enumerable.Range(0, 1000).Select(_ => new Product()));
        ShopDb db = Small();
        await db.Database.BeginTransactionAsync(IsolationLevel.Serializable);

        Assert.That(
            await StateOfAsync(() => db.Products.CountAsync(one => one.Name == "")),
            Is.EqualTo(LoomSqlStates.OutOfMemory)
        );
    }

    [Test]
    public async Task A_transaction_rejects_the_first_added_write_that_its_commit_could_not_hold()
    {
        ShopDb db = Open();
        await db.Database.BeginTransactionAsync();
        await db.SaveChangesAsync(t => t.Put("a", new string('x', 1_000_000)));

        Assert.That(
            await StateOfAsync(() => db.SaveChangesAsync(t => t.Put("b", new string('x', 1_000_000)))),
            Is.EqualTo(LoomSqlStates.ProgramLimitExceeded)
        );
        await db.Database.CommitTransactionAsync();
        Assert.That(await Store.GetAsync<string>("a"), Is.Not.Null);
    }

    [Test]
    public async Task A_reader_whose_connection_has_closed_gets_an_error_instead_of_too_few_rows()
    {
        await SaveManyAsync(Enumerable.Range(0, 2000).Select(_ => new Product()));
        ShopDb db = Small();
        await using IAsyncEnumerator<Product> rows = db
            .Products.AsNoTracking()
            .AsAsyncEnumerable()
            .GetAsyncEnumerator();
        await rows.MoveNextAsync();

        await db.Database.GetDbConnection().CloseAsync();

        await Assert.ThatAsync(
            async () =>
            {
                while (await rows.MoveNextAsync()) { }
            },
            Throws.InvalidOperationException.With.Message.Contain("still had rows")
        );
    }

    [Test]
    [Category(TestSupport.Tier.Slow)]
    public async Task Hundreds_of_transactions_wait_for_one_row_beyond_the_search_for_deadlocks()
    {
        const int Waiters = 300;
        await SaveManyAsync(Enumerable.Range(0, Waiters + 1).Select(_ => new Product()));
        ShopDb holder = Open();
        await holder.Database.BeginTransactionAsync();
        await AddAsync(holder, 1);
        Task all = Task.WhenAll(Enumerable.Range(2, Waiters).Select(WaitInLineAsync));
        await UntilLockEntriesAsync(1 + Waiters + 16);

        // This wait ends by its timeout, so each other waiter has searched for a deadlock by then.
        Assert.That(
            await StateOfAsync(() => AddAsync(Open(loom => loom.CommandTimeout(2)), 1)),
            Is.EqualTo(LoomSqlStates.LockNotAvailable)
        );
        await holder.Database.CommitTransactionAsync();

        await all;
        Assert.That((await Open().Products.FindAsync(1))!.Stock, Is.EqualTo(Waiters + 1));

        async Task WaitInLineAsync(int own)
        {
            ShopDb db = Open(loom => loom.CommandTimeout(300));
            await db.Database.BeginTransactionAsync();
            await AddAsync(db, own);
            await AddAsync(db, 1);
            await db.Database.CommitTransactionAsync();
        }
    }

    [Test]
    public async Task A_deadlock_is_found_behind_a_crowd_that_waits_for_the_same_row()
    {
        await SaveManyAsync([new Product(), new Product()]);
        ShopDb[] all = [.. Enumerable.Range(0, 40).Select(_ => Open())];
        await Task.WhenAll(all.Select(db => db.Database.BeginTransactionAsync()));
        await AddAsync(all[0], 1);
        await AddAsync(all[1], 2);
        Task<string>[] crowd = [.. all.Skip(2).Select(db => FinishAsync(db, 1))];
        await UntilLockEntriesAsync(2 + 16);

        string[] outcomes = await Task.WhenAll([FinishAsync(all[1], 1), FinishAsync(all[0], 2), .. crowd]);

        Assert.That(outcomes.Where(one => one != "done"), Is.EqualTo([LoomSqlStates.DeadlockDetected]));

        static async Task<string> FinishAsync(ShopDb db, int id)
        {
            try
            {
                await AddAsync(db, id);
                await db.Database.CommitTransactionAsync();
                return "done";
            }
            catch (LoomDbException error)
            {
                await db.Database.RollbackTransactionAsync();
                return error.SqlState;
            }
        }
    }

    [Test]
    public async Task A_released_savepoint_keeps_no_rows()
    {
        await SaveAsync(new Product());
        ShopDb db = Small();
        await db.Database.BeginTransactionAsync();
        for (int i = 0; i < 50; i++)
        {
            await db.Database.CurrentTransaction!.CreateSavepointAsync("s");
            string name = new('x', 10_000 + i);
            await db.Products.ExecuteUpdateAsync(set => set.SetProperty(one => one.Name, name));
            await db.Database.CurrentTransaction.ReleaseSavepointAsync("s");
        }

        Assert.That((await db.Products.SingleAsync()).Name, Has.Length.EqualTo(10_049));
    }

    [Test]
    public async Task Large_queries_wait_for_the_memory_of_all_queries_while_writes_go_on()
    {
        await SaveManyAsync(Enumerable.Range(0, 2000).Select(i => new Product { Stock = i * 77 % 2000 }));
        QueryMemory memory = QueryMemory.InTests.Value = new(2 << 20);
        MemoryShare rival = new(memory);
        rival.TryCover(memory.MaxBytesInTurn, MemoryClaim.InTurn);

        Task<Product>[] pages =
        [
            .. Enumerable
                .Range(1900, 10)
                .Select(skip => Open().Products.OrderBy(one => one.Stock).Skip(skip).FirstAsync()),
        ];
        await Wait.UntilAsync(() => memory.WaiterCount == pages.Length);
        await SaveAsync(new Product { Stock = 5000 });
        rival.Dispose();

        Assert.That((await Task.WhenAll(pages)).Select(one => one.Stock), Is.EqualTo(Enumerable.Range(1900, 10)));
        Assert.That(memory.UsedBytes, Is.Zero);
    }

    [Test]
    public async Task A_query_whose_memory_never_comes_fails_and_the_advice_helps()
    {
        await SaveManyAsync(Enumerable.Range(0, 2000).Select(i => new Product { Stock = i }));
        QueryMemory memory = QueryMemory.InTests.Value = new(2 << 20) { MaxStall = TimeSpan.Zero };
        using MemoryShare rival = new(memory);
        rival.TryCover(memory.MaxBytesInTurn, MemoryClaim.InTurn);
        IQueryable<Product> sorted = Open().Products.OrderBy(one => one.Stock);

        Assert.That(await StateOfAsync(() => sorted.ToListAsync()), Is.EqualTo(LoomSqlStates.OutOfMemory));
        Assert.That(await sorted.Take(5).ToListAsync(), Has.Count.EqualTo(5));
    }

    private static Task<int> AddAsync(ShopDb db, int id) =>
        db
            .Products.Where(one => one.Id == id)
            .ExecuteUpdateAsync(set => set.SetProperty(one => one.Stock, one => one.Stock + 1));

    private ShopDb Small() => Open(loom => loom.MaxQueryBytes(Budget));
}
