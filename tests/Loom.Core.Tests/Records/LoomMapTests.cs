using System.Text;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>Keys, ranges, pages and watches of a map.</summary>
[OnEachStore]
internal sealed class LoomMapTests
{
    private static readonly string[] Texts =
    [
        "",
        "\0",
        "\0\u0001",
        "\u0001",
        "\u0001\u0001",
        "\u0001\u0002",
        "\u0002",
        "a",
        "a\0",
        "a\0b",
        "a/",
        "ab",
        "é",
    ];

    [Test]
    [Category(Tier.Slow)]
    public async Task Keys_come_back_as_they_were_and_in_their_order()
    {
        Random random = new(1);
        long[] numbers = [long.MinValue, long.MinValue + 1, -1000, -10, -9, -1, 0, 9, 10, long.MaxValue];
        DateTimeOffset noon = new(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);
        await RequireOrderAsync(Texts);
        await RequireOrderAsync(numbers);
        await RequireOrderAsync([int.MinValue, -1, 0, int.MaxValue]);
        await RequireOrderAsync([0UL, (ulong)long.MaxValue, ulong.MaxValue]);
        await RequireOrderAsync([false, true]);
        await RequireOrderAsync(Enum.GetValues<DayOfWeek>());
        await RequireOrderAsync([DateOnly.MinValue, new DateOnly(2026, 2, 1), DateOnly.MaxValue]);
        await RequireOrderAsync([
            DateTimeOffset.MinValue,
            noon.AddTicks(-1).ToOffset(TimeSpan.FromHours(5)),
            noon,
            DateTimeOffset.MaxValue,
        ]);
        await RequireOrderAsync([
            .. Enumerable.Range(0, 40).Select(_ => new Guid(random.GetItems<byte>([0, 0x7F, 0x80, 0xFF], 16))).Order(),
        ]);
        await RequireOrderAsync([.. from text in Texts from number in numbers[4..8] select (text, number)]);
        await RequireOrderAsync([.. from one in Texts[..6] from other in Texts[..6] select (one, other)]);
    }

    /// <summary>Records of users lie under these very keys.</summary>
    [Test]
    public async Task The_stored_keys_never_change()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<(string, int, long, Guid, DateTimeOffset, DateOnly, bool), int> map = new(store, "a/b");
        map.AddIndex("n", number => number);
        map.AddIndex("u", number => number, unique: true);
        await map.PutAsync(("x\0", 42, -1, Guid.AllBitsSet, DateTimeOffset.UnixEpoch, DateOnly.MinValue, true), 7);

        string id = string.Join(
            '\0',
            "x\u0001\u0001",
            "00000000000000000042",
            "-9223372036854775807",
            "ffffffff-ffff-ffff-ffff-ffffffffffff",
            "1970-01-01T00:00:00.0000000Z",
            "0001-01-01",
            "true"
        );
        Assert.That(store.RawKeys(), Is.EqualTo([$"a/b/r/{id}"]));
        Assert.That(
            from index in store.Local().IndexesOf("a/b")
            from entry in store.Local().Range(RawIndexes.EntriesOf("a/b", index.Id)).KeyValues
            select System.Text.Encoding.UTF8.GetString(entry.Key.Span),
            Is.EqualTo(
                new[]
                {
                    $"a/b/i/n:n9ebda63a/00000000000000000007\0{id}",
                    $"a/b/i/u:udc285b17/00000000000000000007\0{id}",
                }
            )
        );
    }

    [Test]
    public async Task Ranges_have_their_ends_where_they_say()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<(string, long), int> map = new(store, "m");
        (string, long)[] keys = [("a", 1), ("a", 2), ("a\0", 1), ("ab", 1), ("b", -1)];
        foreach ((string, long) key in keys)
        {
            await map.PutAsync(key, (int)key.Item2);
        }

        await new LoomMap<int, int>(store, "m/other").PutAsync(1, 100);
        Assert.That(await map.Where((key, _) => key.Item1 == "a").KeysAsync(), Is.EqualTo(keys[..2]));
        Assert.That(
            await map.Where((key, _) => key.Item1 == "a" && key.Item2 == 2).KeysAsync(),
            Is.EqualTo(keys[1..2])
        );
        Assert.That(await map.Where((key, _) => key.Item1.StartsWith('a')).KeysAsync(), Is.EqualTo(keys[..4]));
        LoomQuery<(string, long), int> ofA = map.Where((key, _) => key.Item1 == "a");
        Assert.That(await ofA.Where((key, _) => key.Item2 >= 2).KeysAsync(), Is.EqualTo(keys[1..2]));
        Assert.That(await ofA.Where((key, _) => key.Item2 > 1).KeysAsync(), Is.EqualTo(keys[1..2]));
        Assert.That(await ofA.Where((key, _) => key.Item2 < 2).KeysAsync(), Is.EqualTo(keys[..1]));
        Assert.That(await ofA.Where((key, _) => key.Item2 <= 1).KeysAsync(), Is.EqualTo(keys[..1]));
        Assert.That((await ofA.ExplainAsync()).RecordsRead, Is.EqualTo(2));
        Assert.That((await map.Reverse().WithKeys().FirstOrDefaultAsync())!.Key, Is.EqualTo(keys[4]));

        Revision then = await store.ReadBarrierAsync();
        await map.PutAsync(("c", 0), 50);
        LoomQuery<(string, long), int> old = map.AtRevision(then),
            none = ofA.Where((key, _) => key.Item2 >= 2 && key.Item2 < 1);
        Assert.That((await old.CountAsync(), await old.SumAsync(n => n)), Is.EqualTo((5, 4)));
        Assert.That((await old.MaxAsync(n => n), await old.MinAsync(n => n)), Is.EqualTo((2, -1)));
        Assert.That((await none.CountAsync(), await none.MaxAsync(n => (int?)n)), Is.EqualTo((0, (int?)null)));
        Assert.That(async () => await old.SumAsync(_ => int.MaxValue), Throws.TypeOf<OverflowException>());
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Sums_and_pages_at_a_revision_show_one_state_while_records_change([Values] bool descending)
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> map = new(store, "m");
        for (int i = 0; i < 300; i++)
        {
            await map.PutAsync(i, 1);
        }

        LoomQuery<int, int> query = descending ? map.Reverse() : map;
        int last = descending ? 0 : 299;
        int sum = await query
            .AsAsyncEnumerable()
            .AggregateAsync(0, (total, n) =>
            {
                map.PutAsync(last, 2).GetAwaiter().GetResult();
                return total + n;
            });
        Assert.That(sum, Is.EqualTo(300));

        Page<LoomRecord<int, int>> first = await query.WithKeys().ToPageAsync(100);
        await map.DeleteAsync(150);
        query = query.AtRevision(first.Revision);
        Page<LoomRecord<int, int>> second = await query.WithKeys().ToPageAsync(100, first.NextCursor);
        Page<LoomRecord<int, int>> third = await query.WithKeys().ToPageAsync(100, second.NextCursor);
        Assert.That(
            first.Items.Concat(second.Items).Concat(third.Items).Select(record => record.Key),
            Is.EqualTo(Enumerable.Range(0, 300).Select(i => descending ? 299 - i : i))
        );
        Assert.That((third.NextCursor, third.Revision), Is.EqualTo(((string?)null, first.Revision)));

        Assert.That(async () => await map.OrderBy(n => n).ToPageAsync(1, first.NextCursor), Throws.ArgumentException);
        Assert.That(async () => await query.ToPageAsync(1, "no cursor!"), Throws.ArgumentException);
        await store.Local().Maintenance.CompactAsync(store.Local().Status.Revision);
        Assert.That(async () => await query.ToPageAsync(1, first.NextCursor), Refused(LoomErrorCode.Compacted));
    }

    [Test]
    [Needs(Need.Replica)]
    public async Task The_serializer_is_chosen_at_the_map()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<string, Item> packed = new(store, "m", LoomSerializer.MessagePack<Item>());
        LoomMap<string, Item> json = new(
            store,
            "m",
            LoomSerializer.Json(ShopJson.Default.Item),
            new LoomMapOptions { ChecksShape = false }
        );
        await packed.PutAsync("p", new Item("a", 1));
        await json.PutAsync("j", new Item("a", 1));

        Assert.That(
            Convert.ToHexString(store.Local().Get("m/r/p"u8.ToArray())!.Value.Span),
            Is.EqualTo("82A44E616D65A161A5436F756E7401")
        );
        Assert.That(Encoding.UTF8.GetString(store.Local().Get("m/r/j"u8.ToArray())!.Value.Span), Does.StartWith("{"));
        Assert.That(
            new[] { await packed.GetAsync("p"), await json.GetAsync("j", ReadConsistency.Linearizable) },
            Is.All.EqualTo(new Item("a", 1))
        );
        Assert.That(() => packed.Get("j"), Refused(LoomErrorCode.UnreadableRecord));
        Assert.That(
            async () =>
                await new LoomMap<int, Item>(store, "m", new LoomMapOptions { ChecksShape = false }).KeysAsync(),
            Refused(LoomErrorCode.UnreadableRecord)
        );
    }

    [Test]
    public async Task A_watch_gives_typed_changes_from_its_call_on()
    {
        ILoomStore store = SuiteStore.Open();
        using CancellationTokenSource limit = new(TimeSpan.FromMinutes(1));
        LoomMap<int, string> map = new(store, "m");
        map.AddIndex("length", text => text.Length);
        string large = new('x', 1000);
        IAsyncEnumerable<LoomChangeSet<int, string>> watch = map.WatchAsync(cancellationToken: limit.Token);
        Revision put = await map.PutAsync(1, large);
        Revision both = await store.CommitAsync(t =>
        {
            t.Delete(map, 1);
            t.Put(map, 2, "b");
            t.Put("plain/a", 5);
        });

        await using IAsyncEnumerator<LoomChangeSet<int, string>> changes = watch.GetAsyncEnumerator();
        LoomChange<int, string>[][] expected =
        [
            [new(WatchEventKind.Put, 1, large, null, put)],
            [
                new(WatchEventKind.Delete, 1, null, new(1, large, put), both),
                new(WatchEventKind.Put, 2, "b", null, both),
            ],
        ];
        foreach (LoomChange<int, string>[] transaction in expected)
        {
            await changes.MoveNextAsync();
            Assert.That(changes.Current.Changes, Is.EqualTo(transaction));
            Assert.That(changes.Current.Revision, Is.EqualTo(transaction[0].Revision));
        }

        await using IAsyncEnumerator<LoomChangeSet<string, int>> plain = store
            .WatchAsync<int>(KeyRange.Prefix("plain/"), put, limit.Token)
            .GetAsyncEnumerator();
        await plain.MoveNextAsync();
        Assert.That(plain.Current.Changes.Select(one => (one.Key, one.Value)), Is.EqualTo([("plain/a", 5)]));
    }

    [Test]
    public async Task A_consumer_that_stops_after_each_item_of_a_watch_loses_no_change()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> map = new(store, "m");
        Revision first = await store.CommitAsync(t => Array.ForEach([1, 2, 3], key => t.Put(map, key, key)));
        await map.PutAsync(4, 4);
        Revision last = await store.CommitAsync(t => Array.ForEach([5, 6], key => t.Put(map, key, key)));

        List<int[]> seen = [];
        for (Revision from = first; from <= last; )
        {
            LoomChangeSet<int, int> transaction = await map.WatchAsync(from).FirstAsync();
            seen.Add([.. transaction.Changes.Select(change => change.Value)]);
            from = transaction.Revision.Next;
        }

        int[][] expected =
        [
            [1, 2, 3],
            [4],
            [5, 6],
        ];
        Assert.That(seen, Is.EqualTo(expected));
    }

    [Test]
    public async Task A_watch_delivers_nothing_of_a_transaction_with_an_unreadable_value()
    {
        ILoomStore store = SuiteStore.Open();
        Revision at = await store.CommitAsync(t =>
        {
            t.Put("n/1", 1);
            t.Put("n/2", "two");
        });
        await Assert.ThatAsync(FirstAsync, ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord));

        await store.PutAsync("n/2", 2);

        Assert.That((await FirstAsync()).Changes.Select(change => change.Key), Is.EqualTo(["n/1"]));

        async Task<LoomChangeSet<string, int>> FirstAsync() =>
            await store.WatchAsync<int>(KeyRange.Prefix("n/"), at).FirstAsync();
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task One_permission_on_its_name_covers_a_map()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _, new LoomOptions { PasswordCost = 4 });
        await store.Auth.AddUserAsync("root", "a long password");
        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.AddUserAsync("ann", "another password");
        await store.Auth.AddRoleAsync("team");
        await store.Auth.GrantPermissionAsync("team", new Permission(PermissionKind.ReadWrite, KeyRange.Prefix("m/")));
        await store.Auth.GrantRoleAsync("ann", "team");
        await store.Auth.EnableAsync();
        await store.PutAsync("secret", 1, TimeSpan.FromDays(1));
        ILoomReplica ann = store.As(LoomIdentity.FromUser("ann"));
        LoomMap<int, string> map = new(ann, "m");
        LoomIndex byLength = map.AddIndex("length", text => text.Length, unique: true);
        map.SetVersion(2, (_, _) => "");

        await map.PutAsync(1, new string('x', 600), TimeSpan.FromDays(1));
        await ann.CommitAsync(t => t.Put(map, 2, "b"));

        Assert.That(await map.OrderBy(text => text.Length).KeysByIndexAsync("length"), Is.EqualTo(new[] { 2, 1 }));
        Assert.That((await byLength.RebuildAsync(), await map.DropIndexAsync("length")), Is.EqualTo((0, true)));
        Assert.That(
            async () => await ann.CommitAsync(t => t.Delete(new LoomMap<int, string>(ann, "m"), 2)),
            Refused(LoomErrorCode.OutdatedMap)
        );
        Assert.That(() => ann.Get<int>("secret"), Refused(LoomErrorCode.PermissionDenied));
    }

    [Test]
    [Needs(Need.Replica)]
    public async Task What_cannot_work_is_refused_at_once()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<(int, string), int> map = new(store, "m");
        Assert.That(() => new LoomMap<double, int>(store, "m"), Throws.TypeOf<NotSupportedException>());
        Assert.That(() => new LoomMap<int, int>(store, "m/r"), Throws.ArgumentException);
        Assert.That(() => map.Get((1, null!)), Throws.ArgumentException);
        Assert.That(() => map.ThenBy(n => n), Throws.InvalidOperationException);
        await map.PutAsync((1, ""), 1);
        Assert.That(() => map.AddIndex("late", n => n), Throws.InvalidOperationException);
    }

    private static async Task RequireOrderAsync<TKey>(TKey[] ordered)
        where TKey : notnull
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<TKey, int> map = new(store, "m");
        map.AddIndex("same", (key, _) => key);
        for (int i = ordered.Length - 1; i >= 0; i--)
        {
            await map.PutAsync(ordered[i], i);
        }

        Assert.That(await map.KeysAsync(), Is.EqualTo(ordered));
        Assert.That(store.Entries("m"), Has.Length.EqualTo(ordered.Length));
        foreach (TKey key in ordered)
        {
            Assert.That(await map.WhereEqual((one, _) => one, key).KeysAsync(), Is.EqualTo([key]));
        }
    }
}
