using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Client.Tests.Contract;

/// <summary>Goal: transactions that meet on a key commit in groups and take turns on each kind of store (X4, X5).</summary>
[OnEachStore(QuickOnClient = true)]
internal sealed class BusyKeyContractTests : ContractFixture
{
    [TestCase(5)]
    [TestCase(200, Category = Tier.Slow)]
    public async Task Of_two_transfers_of_the_same_money_one_is_made_and_none_throws(int rounds)
    {
        for (int round = 0; round < rounds; round++)
        {
            string ann = $"{Prefix}{round}/ann";
            string bob = $"{Prefix}{round}/bob";
            await Store.PutAsync(ann, 100);

            bool[] made = await Task.WhenAll(TransferAsync(ann, bob, 80), TransferAsync(ann, bob, 80));

            Assert.That(made, Is.EquivalentTo([true, false]));
            Assert.That((await Store.GetAsync<int>(ann), await Store.GetAsync<int>(bob)), Is.EqualTo((20, 80)));
        }
    }

    [Test]
    public async Task Of_two_inserts_of_one_key_the_second_finds_the_record()
    {
        LoomMap<int, int> map = new(Store, Prefix + "seats");
        for (int seat = 0; seat < 5; seat++)
        {
            bool[] inserted = await Task.WhenAll(TryInsertAsync(seat), TryInsertAsync(seat));

            Assert.That(inserted, Is.EquivalentTo([true, false]));
        }

        async Task<bool> TryInsertAsync(int seat)
        {
            try
            {
                await map.InsertAsync(seat, 1);
                return true;
            }
            catch (LoomException refusal) when (refusal.Code == LoomErrorCode.RecordExists)
            {
                return false;
            }
        }
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_slow_transaction_gets_its_turn_beside_a_steady_writer()
    {
        const int MaxRuns = 10;
        string key = Prefix + "busy";
        using CancellationTokenSource done = new();
        Task writer = Task.Run(async () =>
        {
            while (!done.IsCancellationRequested)
            {
                await Store.PutAsync(key, 1);
                await Task.Delay(10);
            }
        });

        int runs = 0;
        try
        {
            await Store.CommitAsync(async t =>
            {
                if (++runs < MaxRuns)
                {
                    int read = await t.GetAsync<int>(key);
                    await Task.Delay(300);
                    t.Put(key, read + 1);
                }
            });
        }
        finally
        {
            await done.CancelAsync();
            await writer;
        }

        Assert.That(runs, Is.LessThan(MaxRuns));
    }

    // The transactions of a refused group are retried one by one, so no caller would notice a store that refuses all groups.
    [Test]
    public async Task A_group_is_applied_in_its_turn_up_to_its_first_failure()
    {
        TurnRequest join = new(LeaseIds.Draw(), TurnStep.Join, [All]);
        Transaction group = TransactionGroup.Of([Insert("a"), Insert("b"), Insert("a"), Insert("c")]);

        TransactionResult joined = await Store.TransactAsync(new Transaction([], [], []) { Turn = join });
        TransactionResult applied = await Store.TransactAsync(group with { Turn = join with { Step = TurnStep.Use } });
        TransactionResult late = await Store.TransactAsync(
            new Transaction([], [], []) { Turn = join with { Step = TurnStep.Renew } }
        );

        Assert.That(joined.PlacesAhead, Is.Zero);
        Assert.That((applied.AppliedCount, await ShowAllAsync()), Is.EqualTo((2, "a= b=")));
        Assert.That(late.PlacesAhead, Is.Null);

        Transaction Insert(string name) =>
            new([Conditions.Missing(Key(name))], [new PutOperation(Key(name), default)], []);
    }

    private Task<bool> TransferAsync(string from, string to, int amount) =>
        Store.CommitAsync(async t =>
        {
            int source = await t.GetAsync<int>(from);
            int target = await t.GetAsync<int>(to);
            if (source < amount)
            {
                return false;
            }

            t.Put(from, source - amount);
            t.Put(to, target + amount);
            return true;
        });
}
