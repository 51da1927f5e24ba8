using Loom.Core.Transactions;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using NUnit.Framework.Constraints;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>X2: a transaction has one object for each key, and its commit loses no change of that object.</summary>
[OnEachStore]
internal sealed class IdentityMapTests
{
#pragma warning disable NUnit1032 // The suite closes it after each test.
    private ILoomStore store = null!;
#pragma warning restore NUnit1032
    private LoomMap<int, Account> accounts = null!;

    [Test]
    public async Task Parallel_changes_of_one_object_all_count()
    {
        await OpenAsync();
        await store.CommitAsync(t =>
            Task.WhenAll(
                Enumerable
                    .Range(0, 3)
                    .Select(async _ =>
                    {
                        Account account = (await t.GetAsync(accounts, 1))!;
                        lock (account)
                        {
                            account.Balance++;
                            t.Put(accounts, 1, account);
                        }
                    })
            )
        );
        Assert.That((await accounts.GetAsync(1))!.Balance, Is.EqualTo(103));
    }

    [Test]
    public async Task A_change_is_not_lost_after_a_move_or_beside_another_class([Values] bool moves)
    {
        await OpenAsync();
        await Assert.ThatAsync(
            () => store.CommitAsync(ChangeAsync),
            Throws.InvalidOperationException.With.Message.Contains("Account.Balance")
        );

        async Task ChangeAsync(LoomTransaction t)
        {
            Account account = (await t.GetAsync(accounts, 1))!;
            if (moves)
            {
                t.Delete(accounts, 1);
                t.Put(accounts, 77, account);
            }

            account.Balance = 7;
            if (!moves)
            {
                LoomMap<int, Shapes.Nothing> partial = new(store, accounts.Name);
                t.Put(partial, 1, (await t.GetAsync(partial, 1))!);
            }
        }
    }

    [Test]
    public async Task A_change_of_a_replaced_object_fails_the_commit_and_the_advice_works([Values] bool isUpdate)
    {
        await OpenAsync();
        await Assert.ThatAsync(
            () =>
                store.CommitAsync(async t =>
                {
                    Account old = await ReplaceAsync(t);
                    old.Balance = 7;
                }),
            Advises("Account.Balance").And.Message.Contains("t.UpdateAsync")
        );
        Assert.That(await BalanceAsync(1), Is.EqualTo(100));

        await store.CommitAsync(async t =>
        {
            Account old = await ReplaceAsync(t);
            await t.UpdateAsync(accounts, 1, account => new() { Balance = account!.Balance + 7 });

            // The old object may still be changed for another key.
            old.Balance = 3;
            t.Put(accounts, 3, old);
        });
        Assert.That((await BalanceAsync(1), await BalanceAsync(3)), Is.EqualTo((108, 3)));

        async Task<Account> ReplaceAsync(LoomTransaction t)
        {
            Account old = (await t.GetAsync(accounts, 1))!;
            old.Balance++;
            if (isUpdate)
            {
                await t.UpdateAsync(accounts, 1, account => new() { Balance = account!.Balance });
            }
            else
            {
                t.Put(accounts, 1, new() { Balance = old.Balance });
            }

            return old;
        }
    }

    [Test]
    public async Task A_transfer_to_oneself_keeps_the_balance()
    {
        await OpenAsync();
        int fromId = 1;
        int toId = 1;

        // sample: one-object
        await store.CommitAsync(async t =>
        {
            Account from = (await t.GetAsync(accounts, fromId))!;
            Account to = (await t.GetAsync(accounts, toId))!; // the same object if the ids are equal
            from.Balance -= 80;
            to.Balance += 80;
            t.Put(accounts, fromId, from);
            t.Put(accounts, toId, to);
        });
        // end

        Assert.That(await BalanceAsync(1), Is.EqualTo(100));
    }

    [Test]
    public async Task A_transfer_of_numbers_to_oneself_keeps_the_balance()
    {
        store = SuiteStore.Open();
        string fromKey = "ann";
        string toKey = "ann";
        await store.PutAsync("ann", 100);

        // sample: update-twice
        await store.CommitAsync(async t =>
        {
            await t.UpdateAsync<int>(fromKey, balance => balance - 80);
            await t.UpdateAsync<int>(toKey, balance => balance + 80); // gets 20 if the keys are equal
        });
        // end

        Assert.That(await store.GetAsync<int>("ann"), Is.EqualTo(100));
    }

    [Test]
    public async Task Each_way_to_read_a_record_returns_the_same_object([Values] bool isPutFirst)
    {
        await OpenAsync();
        await store.CommitAsync(async t =>
        {
            Account first = isPutFirst ? new() : (await t.GetAsync(accounts, 1))!;
            if (isPutFirst)
            {
                t.Put(accounts, 1, first);
            }

            Account?[] others =
            [
                (await t.GetRecordAsync(accounts, 1))!.Value,
                await accounts.GetAsync(1),
                await store.Map<int, Account>("accounts").GetAsync(1),
                (await accounts.GetRecordAsync(1))!.Value,
                (await accounts.GetManyAsync([1, 2]))[1],
                await accounts.FirstAsync(),
                (await t.Query(accounts.Where(one => one.Owner == "ann")).ToPageAsync(5)).Items[0],
                await t.UpdateAsync(accounts, 1, account => account),
                store is ILoomLocalStore ? accounts.Get(1) : first,
                await t.GetAsync(accounts, 1),
            ];
            Assert.That(others, Is.All.SameAs(first));
        });
    }

    [Test]
    public async Task Each_way_to_read_a_plain_key_returns_the_same_object()
    {
        await OpenAsync();
        await store.PutAsync("plain", new Account());
        await store.CommitAsync(async t =>
        {
            Account? first = await t.GetAsync<Account>("plain");
            Account?[] others =
            [
                (await t.GetRecordAsync<Account>("plain"))!.Value,
                await store.GetAsync<Account>("plain"),
                (await store.GetRecordAsync<Account>("plain"))!.Value,
                (await store.ListAsync<Account>("plain").SingleAsync()).Value,
                await t.UpdateAsync<Account>("plain", account => account),
                store is ILoomLocalStore local ? local.Get<Account>("plain") : first,
            ];
            Assert.That(others, Is.All.SameAs(first));
        });
    }

    [Test]
    public async Task A_delete_and_a_put_of_bytes_replace_the_object_and_history_has_its_own()
    {
        await OpenAsync();
        Revision old = await accounts.PutAsync(1, new() { Balance = 1 });
        await accounts.PutAsync(1, new() { Balance = 2 });
        await store.PutAsync("n", 0);
        await store.CommitAsync(async t =>
        {
            (await t.GetAsync(accounts, 1))!.Balance++;
            Assert.That((await accounts.AtRevision(old).FirstAsync()).Balance, Is.EqualTo(1));
            (await t.GetAsync(accounts, 2))!.Balance++;
            await t.Query(accounts).ExecuteDeleteAsync();
            Assert.That(await t.GetAsync(accounts, 1), Is.Null);

            Assert.That(await t.GetAsync<int>("n"), Is.Zero);
            t.Put("n"u8.ToArray(), "2"u8.ToArray());
            Assert.That(await t.GetAsync<int>("n"), Is.EqualTo(2));
        });
    }

    [Test]
    public async Task A_loop_meets_the_object_that_it_has_put_meanwhile()
    {
        await OpenAsync();
        await store.CommitAsync(async t =>
        {
            await foreach (LoomRecord<int, Account> payer in t.Query(accounts).WithKeys())
            {
                payer.Value.Balance--;
                t.Put(accounts, payer.Key, payer.Value);
                await t.UpdateAsync(accounts, 2, bank => new() { Balance = bank!.Balance + 1 });
            }
        });

        Assert.That((await BalanceAsync(1), await BalanceAsync(2)), Is.EqualTo((99, 101)));
    }

    [Test]
    public async Task A_second_put_of_another_object_is_refused_and_the_advice_works([Range(0, 10)] int way)
    {
        store = SuiteStore.Open();
        LoomMap<int, Item> stock = store.Map<int, Item>("stock");
        await stock.PutAsync(1, new("apple", 100));
        Func<LoomTransaction, Task>[] ways =
        [
            async t => Move(t, await t.GetAsync(stock, 1), await t.GetAsync(stock, 1)),
            async t =>
            {
                IReadOnlyDictionary<int, Item> both = await stock.GetManyAsync([1, 1]);
                Move(t, both[1], both[1]);
            },
            async t =>
            {
                Item? from = await t.GetAsync(stock, 1);
                await t.UpdateAsync(stock, 1, to => Add(to, 80));
                t.Put(stock, 1, Add(from, -80));
            },
            async t =>
            {
                // Two equal deposits lose one too, and so does a key that was missing.
                int[] read = [await t.GetAsync<int>("n"), await t.GetAsync<int>("n")];
                Array.ForEach(read, balance => t.Put("n", balance + 10));
            },
            async t =>
            {
                Item?[] read = [await stock.GetAsync(1), await stock.GetAsync(1)];
                Assert.Catch(() => Move(t, read[0], read[1]));
            },
            async t =>
            {
                // A read between the puts does not make the second value current.
                int[] read = [await t.GetAsync<int>("n"), await t.GetAsync<int>("n")];
                t.Put("n", read[0] - 80);
                await t.GetAsync<int>("n");
                t.Put("n", read[1] + 80);
            },
            async t =>
            {
                Item? once = await t.GetAsync(stock, 1);
                Move(t, once, once);
            },
            async t =>
            {
                Item? item = await t.GetAsync(stock, 1);
                t.Put(stock, 1, Add(item, -80));
                t.Delete(stock, 1);
                t.Put(stock, 1, Add(item, 80));
            },
            t =>
            {
                t.Insert(stock, 2, new("pear", 1));
                t.Put(stock, 2, new("pear", 2));
                return Task.CompletedTask;
            },
            t =>
            {
                // Through a client, the update is still reading when the put comes.
                Task update = t.UpdateAsync(stock, 1, from => Add(from, -80));
                t.Put(stock, 1, new("apple", 180));
                return update;
            },
            t =>
            {
                t.Put("n"u8.ToArray(), "20"u8.ToArray());
                t.Put("n"u8.ToArray(), "180"u8.ToArray());
                return Task.CompletedTask;
            },
        ];

        await Assert.ThatAsync(() => store.CommitAsync(ways[way]), Advises("t.UpdateAsync"));
        await store.CommitAsync(async t =>
        {
            await t.UpdateAsync(stock, 1, from => Add(from, -80));
            await t.UpdateAsync(stock, 1, to => Add(to, 80));
            await t.UpdateAsync<int>("n", from => from - 80);
            await t.UpdateAsync<int>("n", to => to + 80);
        });
        Assert.That(((await stock.GetAsync(1))!.Count, await store.GetAsync<int?>("n")), Is.EqualTo((100, 0)));

        static Item Add(Item? item, int count) => item! with { Count = item.Count + count };

        void Move(LoomTransaction t, Item? from, Item? to)
        {
            t.Put(stock, 1, Add(from, -80));
            t.Put(stock, 1, Add(to, 80));
        }
    }

    [Test]
    public async Task A_put_after_a_delete_and_a_second_put_of_the_same_object_are_allowed()
    {
        await OpenAsync();
        Item item = new("apple", 1);
        await store.CommitAsync(async t =>
        {
            t.Delete(accounts, 1);
            t.Put(accounts, 1, new() { Balance = 1 });
            Account updated = (await t.UpdateAsync(accounts, 1, old => new() { Balance = old!.Balance + 1 }))!;
            updated.Balance++;
            t.Put(accounts, 1, updated);

            t.Put(accounts, 2, new() { Balance = 4 });
            t.Delete(accounts, 2);
            t.Insert(accounts, 2, new() { Balance = 5 });

            t.Put("item", item);
            t.Put("item", item);
        });

        Assert.That((await BalanceAsync(1), await BalanceAsync(2)), Is.EqualTo((3, 5)));
    }

    [Test]
    public async Task A_function_that_debits_and_then_returns_without_a_write_is_not_refused()
    {
        await OpenAsync();

        string result = await store.CommitAsync(async t =>
        {
            Account account = (await t.GetAsync(accounts, 1))!;
            account.Balance -= 500;
            if (account.Balance < 0)
            {
                return "not enough money";
            }

            t.Put(accounts, 1, account);
            return "paid";
        });

        Assert.That((result, await BalanceAsync(1)), Is.EqualTo(("not enough money", 100)));
    }

    [TestCase(0, "Account.Balance")]
    [TestCase(1, "Account.Notes")]
    [TestCase(2, "Account.Balance")]
    [TestCase(3, "after its last put")]
    [TestCase(4, "after its last put")]
    [TestCase(5, "Basket.Items")]
    [TestCase(6, "Account.Balance")]
    public async Task A_change_without_a_put_fails_the_commit(int way, string named)
    {
        await OpenAsync();
        await store.PutAsync("basket", new Basket([1]));
        Account outside = new();
        Func<LoomTransaction, Task>[] ways =
        [
            async t => (await t.GetAsync(accounts, 1))!.Balance--,
            async _ => (await accounts.GetAsync(1))!.Notes.Add("late"),
            async t => (await t.Query(accounts.OrderBy(one => one.Owner)).ToListAsync())[1].Balance--,
            async t => (await t.UpdateAsync(accounts, 1, account => account))!.Balance--,
            t =>
            {
                t.Insert(accounts, 3, outside);
                outside.Balance = 5;
                return Task.CompletedTask;
            },
            async t => (await t.GetAsync<Basket>("basket"))!.Items.Add(2),
            async t =>
            {
                Account account = (await t.GetAsync(accounts, 1))!;
                account.Balance--;
                t.Put("audit", account);
            },
        ];

        await Assert.ThatAsync(
            () =>
                store.CommitAsync(t =>
                {
                    t.Put("other half", 1);
                    return ways[way](t);
                }),
            Advises(named)
        );
        Assert.That(await store.ExistsAsync("other half"), Is.False);
    }

    [Test]
    public async Task Old_records_upgrades_and_caches_are_no_change_and_hide_none([Values] bool upgrades)
    {
        store = SuiteStore.Open();
        await store.CorrectAsync("old", 1, """{ "unknown": 1, "Balance": 100, "balance": 100 }""");
        LoomMap<int, Account> old = store.Map<int, Account>("old");
        if (upgrades)
        {
            old.SetVersion(2, (_, _) => new Account { Owner = $"{Guid.NewGuid()}" });
        }

        await store.PutAsync("reports", new[] { new Report { Title = "a" } });

        await store.CommitAsync(async t =>
        {
            t.Put("copy", (await t.GetAsync(old, 1))!.Balance);
            t.Put("title", (await t.GetAsync<Report[]>("reports"))![0].Heading);
        });
        await Assert.ThatAsync(
            () => store.CommitAsync(async t => t.Put("copy", (await t.GetAsync(old, 1))!.Balance++)),
            Advises("Account.Balance")
        );
    }

    [Test]
    public async Task One_object_that_is_put_under_several_keys_does_not_join_them()
    {
        await OpenAsync();
        await store.CommitAsync(async t =>
        {
            Account reused = new();
            for (int id = 3; id <= 4; id++)
            {
                reused.Balance = id;
                t.Put(accounts, id, reused);
            }

            Account first = (await t.GetAsync(accounts, 1))!;
            t.Put(accounts, 5, first);
            first.Balance = (await t.GetAsync(accounts, 3))!.Balance;
            t.Put(accounts, 1, first);
            Assert.That((await t.GetAsync(accounts, 5))!.Balance, Is.EqualTo(100));
        });

        Assert.That(await BalanceAsync(1), Is.EqualTo(3));
    }

    [Test]
    public async Task A_retry_does_not_change_an_object_twice([Values] bool isCreatedInside)
    {
        await OpenAsync();
        Account outside = new();
        int runs = 0;
        Task commit = store.CommitAsync(async t =>
        {
            t.Insert(accounts, 3, isCreatedInside ? new() : outside);
            Account opened = (await t.GetAsync(accounts, 3))!;
            opened.Balance += 10 + await t.GetAsync<int>("bonus");
            t.Put(accounts, 3, opened);
            if (++runs == 1)
            {
                Outside(() => store.PutAsync("bonus", 1));
            }
        });

        await Assert.ThatAsync(() => commit, isCreatedInside ? Throws.Nothing : Advises("inside the function"));
        Assert.That(await BalanceAsync(3), Is.EqualTo(isCreatedInside ? 11 : null));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_large_query_keeps_only_its_first_objects_and_still_loses_no_put()
    {
        const int Count = 90;
        store = SuiteStore.Open();
        LoomMap<int, Item> items = store.Map<int, Item>("items");
        string name = new('x', IdentityMap.MaxBytesOfQueries / IdentityMap.MemoryPerByte / 80);
        await items.LoadAsync(Enumerable.Range(0, Count).Select(id => new Item(name, id)), item => item.Count);
        int kept = 0;

        await Assert.ThatAsync(
            () =>
                store.CommitAsync(async t =>
                {
                    List<LoomRecord<int, Item>> first = await items.WithKeys().ToListAsync();
                    kept = await items
                        .AsAsyncEnumerable()
                        .CountAsync(one => ReferenceEquals(one, first[one.Count].Value));
                    t.Put(items, Count - 1, new("from", 0));
                    t.Put(items, Count - 1, new("to", 0));
                }),
            Advises("t.UpdateAsync")
        );
        Assert.That(kept, Is.EqualTo(80));
    }

    private static ContainsConstraint Advises(string text) =>
        Throws.InvalidOperationException.With.Message.Contains(text);

    private async Task<int?> BalanceAsync(int id) => (await accounts.GetAsync(id))?.Balance;

    private async Task OpenAsync()
    {
        store = SuiteStore.Open();
        accounts = store.Map<int, Account>("accounts");
        accounts.AddIndex("owner", account => account.Owner);
        await accounts.PutAsync(1, new() { Balance = 100 });
        await accounts.PutAsync(2, new() { Balance = 100 });
    }

    private sealed class Account
    {
        public string Owner { get; set; } = "ann";

        public int Balance { get; set; }

        public List<string> Notes { get; set; } = [];
    }

    private sealed record Basket(List<int> Items);

    private sealed class Report
    {
        [System.Text.Json.Serialization.JsonIgnore]
        private string? cached;

        public string Title { get; set; } = "";

        [System.Text.Json.Serialization.JsonIgnore]
        public string Heading => cached ??= Title.ToUpperInvariant();
    }
}
