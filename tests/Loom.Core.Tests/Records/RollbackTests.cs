using Loom.TestNodes;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>X3: a function that rolls back applies nothing, and its result rests on reads that were current.</summary>
[OnEachStore]
internal sealed class RollbackTests
{
    [Test]
    public async Task No_kind_of_write_is_applied_and_the_result_is_returned([Values] bool isFenced)
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, List<int>> map = store.Map<int, List<int>>("lists");
        await map.PutAsync(1, [1]);
        await store.PutAsync("old", 1);
        await using LockHandle hold = await new LoomLock(store, "lock").AcquireAsync();
        ILoomKeys target = isFenced ? hold.Fenced : store;

        string result = await target.CommitAsync(async t =>
        {
            (await t.GetAsync(map, 1))!.Add(2);
            t.Put("new", 1, TimeSpan.FromDays(1));
            t.Delete("old");
            t.Insert(map, 2, [2]);

            // Through a client, this update is still reading when the function rolls back.
            _ = t.UpdateAsync<int>("count", count => count + 1);
            LoomTransaction.Current!.Rollback();
            return "sold out";
        });

        Assert.That(result, Is.EqualTo("sold out"));
        Assert.That(
            await map.ToListAsync(),
            Is.EqualTo(
                (int[][])
                    [
                        [1],
                    ]
            )
        );
        Assert.That(await store.GetAsync<int>("old"), Is.EqualTo(1));
        Assert.That(await store.GetAsync<int>("new") + await store.GetAsync<int>("count"), Is.Zero);
    }

    [Test]
    public async Task A_rollback_on_a_stale_read_runs_again_and_may_commit()
    {
        await using SuiteStore test = new();
        ILoomStore other = test.OpenNeighbour();

        bool isSold = await test.Store.CommitAsync(async t =>
        {
            t.Put("order", 1);
            if (await t.GetAsync<int>("stock") > 0)
            {
                return true;
            }

            Outside(() => other.PutAsync("stock", 5));
            t.Rollback();
            return false;
        });

        Assert.That((isSold, await test.Store.GetAsync<int>("order")), Is.EqualTo((true, 1)));
    }

    [Test]
    public async Task The_calls_of_a_group_do_not_see_the_writes_that_another_has_rolled_back()
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("stock", 10);

        bool[] results = await Task.WhenAll(
            Enumerable.Range(0, 40).Select(i => Task.Run(() => SellAsync(amount: i % 2 == 0 ? 100 : 1)))
        );

        Assert.That((results.Count(isSold => isSold), await store.GetAsync<int>("stock")), Is.EqualTo((10, 0)));

        Task<bool> SellAsync(int amount) =>
            store.CommitAsync(async t =>
            {
                if (await t.UpdateAsync<int>("stock", stock => stock - amount) >= 0)
                {
                    return true;
                }

                t.Rollback();
                return false;
            });
    }

    [Test]
    public async Task A_rollback_handles_the_failure_of_an_update()
    {
        ILoomStore store = SuiteStore.Open();

        bool isDone = await store.CommitAsync(async t =>
        {
            t.Put("order", 1);
            try
            {
                await t.UpdateAsync<int>("stock", _ => throw new FormatException());
                return true;
            }
            catch (FormatException)
            {
                t.Rollback();
                return false;
            }
        });

        Assert.That((isDone, await store.GetAsync<int>("order")), Is.EqualTo((false, 0)));
    }

    [Test]
    public async Task Each_use_after_a_rollback_fails_the_call([Range(0, 4)] int use)
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> map = store.Map<int, int>("numbers");

        await Assert.ThatAsync(
            () =>
                store.CommitAsync(async t =>
                {
                    t.Put("order", 1);
                    t.Rollback();
                    switch (use)
                    {
                        case 0:
                            t.Put("audit", 1);
                            break;
                        case 1:
                            t.Put(map, 1, 1);
                            break;
                        case 2:
                            await t.GetAsync<int>("order");
                            break;
                        case 3:
                            await map.GetAsync(1);
                            break;
                        default:
                            t.KeepWrites();
                            break;
                    }
                }),
            Throws.InvalidOperationException.With.Message.Contains("return immediately after the rollback")
        );
        Assert.That(await store.GetAsync<int>("order"), Is.Zero);
    }

    [Test]
    public async Task An_update_cannot_roll_back_because_it_would_return_a_value_that_is_not_stored()
    {
        ILoomStore store = SuiteStore.Open();

        await Assert.ThatAsync(() => store.UpdateAsync<int>("stock", stock =>
                {
                    LoomTransaction.Current!.Rollback();
                    return stock + 1;
                }), Throws.InvalidOperationException.With.Message.Contains("Only the function of CommitAsync"));
        Assert.That(await store.GetAsync<int>("stock"), Is.Zero);
    }
}
