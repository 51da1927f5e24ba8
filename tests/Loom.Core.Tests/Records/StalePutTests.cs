using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Loom.Core.Runtime;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using NUnit.Framework.Constraints;

namespace Loom.Core.Tests.Records;

/// <summary>The put of an object that was read cannot undo a later write (rule X12).</summary>
[OnEachStore]
internal sealed class StalePutTests
{
    private static readonly Dictionary<string, Func<ILoomStore, LoomMap<int, Account>, Task<Account>>> Reads = new()
    {
        ["get"] = async (_, map) => (await map.GetAsync(1))!,
        ["record"] = async (_, map) => (await map.GetRecordAsync(1))!.Value,
        ["many"] = async (_, map) => (await map.GetManyAsync([1]))[1],
        ["list"] = async (_, map) => (await map.ToListAsync())[0],
        ["page"] = async (_, map) => (await map.ToPageAsync(5)).Items[0],
        ["select"] = async (_, map) => (await map.Select(one => new { Whole = one }).FirstAsync()).Whole,
        ["update"] = async (_, map) => (await map.UpdateAsync(1, one => one))!,
        ["update with a new object"] = async (_, map) => (await map.UpdateAsync(1, _ => new() { Balance = 100 }))!,
        ["transaction"] = async (store, map) => (await store.CommitAsync(async t => await t.GetAsync(map, 1)))!,
        ["transaction that puts"] = (store, map) =>
            store.CommitAsync(async t =>
            {
                Account account = (await t.GetAsync(map, 1))!;
                t.Put(map, 1, account);
                return account;
            }),
        ["get or create"] = async (store, map) =>
        {
            await map.DeleteAsync(1);
            return await store.CommitAsync(async t =>
            {
                Account account = await t.GetAsync(map, 1) ?? new() { Balance = 100 };
                t.Put(map, 1, account);
                return account;
            });
        },
        ["get, and insert a copy elsewhere"] = async (store, map) =>
        {
            Account account = (await map.GetAsync(1))!;
            LoomMap<Guid, Account> history = new(store, "history");
            await history.InsertAsync(Guid.NewGuid(), account);
            await history.UpdateAsync(Guid.NewGuid(), _ => account);
            Guid third = Guid.NewGuid();
            await store.CommitAsync(t => t.Insert(history, third, account));
            return account;
        },
        ["insert"] = async (_, map) =>
        {
            Account account = new() { Balance = 100 };
            await map.DeleteAsync(1);
            await map.InsertAsync(1, account);
            return account;
        },
        ["watch"] = async (_, map) =>
            (await map.WatchAsync(await map.PutAsync(1, new() { Balance = 100 })).FirstAsync()).Changes[0].Value!,
    };

    private static readonly Dictionary<string, Func<ILoomStore, LoomMap<int, Account>, Account, Task>> Puts = new()
    {
        ["put"] = (_, map, account) => map.PutAsync(1, account),
        ["put with a TTL"] = (_, map, account) => map.PutAsync(1, account, TimeSpan.FromDays(1)),
        ["another map object"] = (store, _, account) => store.Map<int, Account>("m").PutAsync(1, account),
        ["transaction"] = (store, map, account) => store.CommitAsync(t => t.Put(map, 1, account)),
        ["transaction that reads first"] = (store, map, account) =>
            store.CommitAsync(async t =>
            {
                await t.GetAsync(map, 1);
                t.Put(map, 1, account);
            }),
    };

    private static IEnumerable<string> ReadWays => Reads.Keys;

    private static IEnumerable<string> PutWays => Puts.Keys;

    private static Constraint IsStale => ErrorCode.IsThrown(LoomErrorCode.Conflict).And.Message.Contains("UpdateAsync");

    [TestCaseSource(nameof(ReadWays))]
    public Task Each_read_gives_an_object_that_cannot_undo_a_write(string way) => RaceAsync(way, "put");

    [TestCaseSource(nameof(PutWays))]
    public Task Each_put_rejects_a_stale_object(string way) => RaceAsync("get", way);

    [Test]
    public Task MessagePack_is_checked_too() => RaceAsync("get", "put", LoomSerializer.MessagePack<Account>());

    [TestCaseSource(nameof(PutWays))]
    public async Task A_put_does_not_bring_a_deleted_record_back(string way)
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Account> map = new(store, "m");
        await map.PutAsync(1, new() { Balance = 100 });
        Account account = (await map.GetAsync(1))!;
        await map.DeleteAsync(1);

        await Assert.ThatAsync(() => Puts[way](store, map, account), IsStale.And.Message.Contains("deleted"));
        Assert.That(await map.ContainsKeyAsync(1), Is.False);

        await map.UpdateAsync(1, _ => account);
        Assert.That((await map.GetAsync(1))!.Balance, Is.EqualTo(100));
    }

    [Test]
    public async Task Of_concurrent_puts_of_one_revision_exactly_one_is_applied()
    {
        LoomMap<int, Account> map = new(SuiteStore.Open(), "m");
        await map.PutAsync(1, new() { Balance = 100 });
        Account?[] copies = await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => map.GetAsync(1).AsTask()));

        Array.ForEach(copies, copy => copy!.Balance--);
        Task[] puts = [.. copies.Select(copy => map.PutAsync(1, copy!))];
        await Task.WhenAll(puts).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        Assert.That(puts.Count(put => put.IsCompletedSuccessfully), Is.EqualTo(1));
    }

    [Test]
    public async Task Concurrent_requests_can_each_put_an_unchanged_value_with_a_new_time_to_live()
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("session", new Account { Balance = 1 }, TimeSpan.FromMinutes(20));
        Account?[] copies = await Task.WhenAll(
            Enumerable.Range(0, 8).Select(_ => store.GetAsync<Account>("session").AsTask())
        );

        Revision[] written = await Task.WhenAll(
            copies.Select(copy => store.PutAsync("session", copy!, TimeSpan.FromMinutes(20)))
        );

        Assert.That(written, Is.Unique);
    }

    [Test]
    public async Task A_plain_key_is_checked_too_and_keeps_unknown_properties([Range(0, 2)] int way)
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("k", """{"Balance":100,"Iban":"DE89"}""");
        Account first = (await store.GetAsync<Account>("k"))!;
        Account second = (await store.ListAsync<Account>("k").SingleAsync()).Value;
        first.Balance -= 30;
        await PutAsync(first);
        await PutAsync(first);

        await Assert.ThatAsync(() => PutAsync(second), IsStale);
        Assert.That(await store.GetAsync<string>("k"), Is.EqualTo("""{"Balance":70,"Iban":"DE89"}"""));

        Task PutAsync(Account account) =>
            way switch
            {
                0 => store.PutAsync("k", account),
                1 => store.PutAsync("k", account, TimeSpan.FromDays(1)),
                _ => store.CommitAsync(t => t.Put("k", account)),
            };
    }

    [TestCaseSource(nameof(PutWays))]
    public async Task A_put_after_a_read_keeps_a_property_that_no_class_has(string way)
    {
        const string Key = "m/r/00000000000000000001";
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Account> map = new(store, "m");
        await map.PutAsync(1, new());
        await store.PutAsync(Key, """{"Balance":1,"Iban":"DE89"}""");

        await Puts[way](store, map, (await map.GetAsync(1))!);

        Assert.That(await store.GetAsync<string>(Key), Does.Contain("DE89"));
    }

    [Test]
    [Needs(Need.Replica)]
    public async Task A_local_read_is_checked_too()
    {
        ILoomLocalStore store = (ILoomLocalStore)SuiteStore.Open();
        LoomMap<int, Account> map = new(store, "m");
        await map.PutAsync(1, new());
        await store.PutAsync("k", new Account());
        Account record = map.Get(1)!;
        Account value = store.Get<Account>("k")!;
        await map.PutAsync(1, new() { Balance = 1 });
        await store.PutAsync("k", new Account { Balance = 1 });

        await Assert.ThatAsync(() => map.PutAsync(1, record), IsStale);
        await Assert.ThatAsync(() => store.PutAsync("k", value), IsStale);
    }

    [Test]
    public async Task Copies_new_objects_and_shared_constants_are_put_unchecked()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Account> map = new(store, "m");
        Account own = new() { Balance = 1 };
        await map.PutAsync(1, own);
        Account read = (await map.GetAsync(1))!;
        await map.PutAsync(1, new() { Balance = 2 });

        await map.PutAsync(1, own);
        await map.PutAsync(2, read);
        await store.Map<int, Account>("other").PutAsync(1, read);
        await PutEmptyAgainAsync<int[]>("array", [], [1]);
        await PutEmptyAgainAsync<ImmutableList<int>>("list", [], [1]);

        Assert.That(await map.Select(one => one.Balance).ToListAsync(), Is.EqualTo([1, 1]));

        async Task PutEmptyAgainAsync<T>(string key, T empty, T other)
        {
            await store.PutAsync(key, empty);
            await store.GetAsync<T>(key);
            await store.PutAsync(key, other);
            await store.PutAsync(key, empty);
        }
    }

    [Test]
    public async Task An_ETag_decides_alone()
    {
        LoomMap<int, Account> map = new(SuiteStore.Open(), "m");
        await map.PutAsync(1, new() { Balance = 100 });
        Account old = (await map.GetAsync(1))!;
        Revision current = await map.PutAsync(1, new() { Balance = 5 });

        Assert.That(await map.PutIfUnchangedAsync(1, old, current), Is.Not.Null);
        await map.PutAsync(1, old);
    }

    [Test]
    [Needs(Need.TestStore)]
    public void The_table_keeps_no_object_alive_and_loses_no_living_one()
    {
        WeakTable<int> table = new();
        List<object> living = [];
        WeakReference dropped = Fill(table, living);
        for (int round = 1; round < 20; round++)
        {
            GC.Collect(0);
            Fill(table, living);
        }

        GC.Collect();
        Assert.That(dropped.IsAlive, Is.False);
        Assert.That(living.Select(table.Find), Is.EqualTo(Enumerable.Range(0, living.Count)));
        Assert.That(table.Find(new object()), Is.Null);
        Assert.That(table.Count, Is.LessThan(100_000), "200,000 objects were added");
    }

    [Test]
    [Needs(Need.TestStore)]
    public void The_table_keeps_only_the_last_value_of_an_object()
    {
        WeakTable<int> table = new();
        object owner = new();
        for (int value = 1; value <= 10_000; value++)
        {
            table.Set(owner, value);
            if (value % 7 == 0)
            {
                Assert.That(table.Find(owner), Is.EqualTo(value));
            }
        }

        Assert.That(table.Count, Is.LessThan(100));
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference Fill(WeakTable<int> table, List<object> living)
    {
        object last = new();
        for (int i = 0; i < 10_000; i++)
        {
            last = new();
            table.Set(last, living.Count);
            if (i % 100 == 0)
            {
                living.Add(last);
            }
        }

        return new(last);
    }

    /// <summary>Two requests take 30 and 50 from 100. The second fails, and then follows the error's advice.</summary>
    private static async Task RaceAsync(string read, string put, ILoomSerializer<Account>? serializer = null)
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Account> map = new(store, "m", serializer ?? LoomSerializer.Json<Account>());
        await map.PutAsync(1, new() { Balance = 100 });
        Account second = await Reads[read](store, map);
        await Puts[put](store, map, second);
        Account first = (await map.GetAsync(1))!;
        foreach (int amount in (int[])[10, 20])
        {
            first.Balance -= amount;
            await Puts[put](store, map, first);
        }

        second.Balance -= 50;
        await Assert.ThatAsync(() => Puts[put](store, map, second), IsStale);
        Account unused = await Reads[read](store, map);
        await map.PutAsync(1, new() { Balance = 71 });
        await Assert.ThatAsync(() => Puts[put](store, map, unused), IsStale);

        await map.UpdateAsync(1, account =>
        {
            account!.Balance -= 50;
            return account;
        });
        Assert.That((await map.GetAsync(1))!.Balance, Is.EqualTo(21));
    }

    public sealed class Account
    {
        public int Balance { get; set; }
    }
}
