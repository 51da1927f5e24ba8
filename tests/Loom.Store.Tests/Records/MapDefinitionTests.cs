using Loom.Store.Records;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Store.Tests.Records.Shop;

namespace Loom.Store.Tests.Records;

/// <summary>Two versions of an application write one map, and only one of them has an index.</summary>
internal sealed class MapDefinitionTests
{
    private static readonly User Ann = new("ann", 30);

    /// <summary>Each way to write the record 1 of a map that has no index.</summary>
    internal static readonly Dictionary<string, Func<ILoomStore, LoomMap<int, User>, Task>> Writes = new()
    {
        ["put"] = async (_, map) => await map.PutAsync(1, Ann),
        ["update"] = async (_, map) => await map.UpdateAsync(1, _ => Ann),
        ["unchanged"] = async (_, map) => await map.PutIfUnchangedAsync(1, Ann, map.GetRecord(1)!.Revision),
        ["delete"] = async (_, map) => await map.DeleteAsync(1),
        ["commit"] = async (store, map) =>
            await store.CommitAsync(t =>
            {
                t.Put("other", 1);
                t.Put(map, 1, Ann);
            }),
        ["commit delete"] = async (store, map) =>
            await store.CommitAsync(t =>
            {
                t.Put("other", 1);
                t.Delete(map, 1);
            }),
    };

    internal static IEnumerable<string> Ways => Writes.Keys;

    /// <summary>The index is stored after the old writer has made its transaction, so only the store can refuse it.</summary>
    [TestCaseSource(nameof(Ways))]
    public async Task A_writer_that_lacks_a_stored_index_is_refused_in_its_own_transaction(string way)
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await Plain(store).PutAsync(1, new User("bob", 1));
        (_, LoomIndex<int, int, User> byAge) = Indexed(store);
        ILoomReplica old = BeforeFirstTransaction(store, async () => await byAge.RebuildAsync());

        Assert.That(
            () => Writes[way](old, Plain(old)),
            Refused(LoomErrorCode.OutdatedMap).And.Message.Contains("'age'")
        );
        Assert.That(await byAge.EqualTo(1).KeysAsync(), Is.EqualTo(new[] { 1 }));
        Assert.That(store.RawKeys(), Has.Length.EqualTo(2), "the record and its entry");

        Assert.That(await Plain(store).DropIndexAsync("age"), Is.True);
        Assert.That(store.RawKeys("m/i/"), Is.Empty);
        await Writes[way](old, Plain(old));
        Assert.That(Plain(store).Get(1)?.Email, Is.Not.EqualTo("bob"));
    }

    [Test]
    public async Task The_first_write_of_a_new_map_stores_its_indexes_and_their_types()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        LoomMap<int, User> map = Indexed(store).Map;
        await store.CommitAsync(t =>
        {
            t.Put(map, 1, Ann);
            t.Put(map, 2, Ann);
        });
        Assert.That(
            Definition(store),
            Does.StartWith("""{"Version":1,"Indexes":[{"Name":"age","Type":"integer","Build":0,"OptionalUntil":"2""")
        );

        LoomMap<int, User> unique = Plain(store);
        LoomMap<int, User> text = Plain(store);
        unique.AddIndex("age", user => user.Age, unique: true);
        LoomIndex<string, int, User> byText = text.AddIndex("age", user => user.Email);
        Assert.That(async () => await unique.DeleteAsync(1), Refused(LoomErrorCode.OutdatedMap));
        Assert.That(async () => await text.PutAsync(3, Ann), Refused(LoomErrorCode.OutdatedMap));
        Assert.That(async () => await byText.RebuildAsync(), Refused(LoomErrorCode.OutdatedMap));
        Assert.That(async () => await byText.All().CountAsync(), Refused(LoomErrorCode.OutdatedMap));
        Assert.That(Plain(store).Get(2), Is.EqualTo(Ann), "a reader needs no index");
    }

    [TestCaseSource(nameof(Ways))]
    public async Task An_old_server_goes_on_when_a_new_one_has_written_first_to_an_empty_map(string way)
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        (LoomMap<int, User> map, LoomIndex<int, int, User> byAge) = Indexed(store);
        await map.PutAsync(1, new User("bob", 1));
        Assert.That(await byAge.All().CountAsync(), Is.EqualTo(1));

        await Writes[way](store, Plain(store));
        await map.PutAsync(2, Ann);
        Assert.That(async () => await byAge.All().CountAsync(), Refused(LoomErrorCode.IndexNotBuilt));
        await byAge.RebuildAsync();
        Assert.That(await byAge.All().KeysAsync(), Is.EqualTo(await map.All().KeysAsync()));
        Assert.That(await byAge.EqualTo(1).CountAsync(), Is.Zero);
    }

    [Test]
    public async Task An_old_server_takes_out_only_the_index_that_it_lacks()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        (LoomMap<int, User> map, LoomIndex<int, int, User> byAge) = Indexed(store);
        map.AddIndex("email", user => user.Email);
        await map.PutAsync(1, Ann);
        await Indexed(store).Map.PutAsync(2, Ann);
        Assert.That(await byAge.All().CountAsync(), Is.EqualTo(2));
        Assert.That(Definition(store), Does.Not.Contain("email"));
    }

    [Test]
    public async Task The_first_indexes_of_a_map_are_required_after_a_rebuild_or_a_week([Values] bool rebuilds)
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        (LoomMap<int, User> map, LoomIndex<int, int, User> byAge) = Indexed(store);
        await map.PutAsync(1, Ann);
        MapDefinition stored = store.Get<MapDefinition>("m/.definition")!;
        StoredIndex older = stored.Indexes[0] with
        {
            OptionalUntil = stored.Indexes[0].OptionalUntil - TimeSpan.FromDays(7.1),
        };
        await (rebuilds ? (Task)byAge.RebuildAsync() : store.PutAsync("m/.definition", stored.With(older)));
        Assert.That(async () => await Plain(store).PutAsync(2, Ann), Refused(LoomErrorCode.OutdatedMap));
    }

    [Test]
    public async Task A_unique_value_that_an_old_server_has_freed_is_free_before_the_rebuild([Values] bool deletes)
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        LoomMap<int, User> map = Plain(store);
        map.AddIndex("email", user => user.Email, unique: true);
        await map.PutAsync(1, Ann);
        await Plain(store).UpdateAsync(1, _ => deletes ? null : new User("bob", 1));
        await map.PutAsync(2, Ann);
        Assert.That(async () => await map.PutAsync(3, Ann), Refused(LoomErrorCode.UniqueViolation));
    }

    [Test]
    public async Task A_map_that_gets_a_record_during_the_first_write_is_not_taken_for_new([Values] bool commits)
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        ILoomReplica slow = BeforeFirstTransaction(store, async () => await Plain(store).PutAsync(9, Ann));
        (LoomMap<int, User> map, LoomIndex<int, int, User> byAge) = Indexed(slow);
        await (commits ? slow.CommitAsync(t => t.Put(map, 1, Ann)) : (Task)map.PutAsync(1, Ann));
        Assert.That(async () => await byAge.All().CountAsync(), Refused(LoomErrorCode.IndexNotBuilt));
    }

    [Test]
    public async Task Both_versions_write_until_the_rebuild_and_no_query_reads_the_whole_map_meanwhile()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        LoomMap<int, User> old = Plain(store);
        LoomMap<int, User> map = Plain(store);
        LoomIndex<string, int, User> byEmail = map.AddIndex("email", user => user.Email);
        Assert.That(await byEmail.All().CountAsync(), Is.Zero, "an empty map needs no rebuild");
        await old.PutAsync(1, new User(null, 1));
        await map.PutAsync(2, Ann);
        Assert.That(
            async () => await byEmail.All().KeysAsync(),
            Refused(LoomErrorCode.IndexNotBuilt).And.Message.Contains("RebuildAsync")
        );

        await old.DeleteAsync(2);
        Assert.That(async () => await byEmail.All().CountAsync(), Refused(LoomErrorCode.IndexNotBuilt), "stale");
        await old.PutAsync(3, Ann);
        Assert.That(async () => await byEmail.All().KeysAsync(), Refused(LoomErrorCode.IndexNotBuilt), "missing");

        Assert.That(await byEmail.RebuildAsync(), Is.EqualTo(2));
        Assert.That(await byEmail.All().KeysAsync(), Is.EqualTo(new[] { 3 }));
        Assert.That(Definition(store), Does.Contain("\"Build\":0"));
        Assert.That(async () => await old.DeleteAsync(3), Refused(LoomErrorCode.OutdatedMap));
    }

    [Test]
    public async Task A_writer_that_still_has_a_dropped_index_does_not_store_it_again()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        (LoomMap<int, User> old, LoomIndex<int, int, User> byAge) = Indexed(store);
        LoomMap<int, User> map = Plain(store);
        await old.PutAsync(1, Ann);
        await map.DropIndexAsync("age");
        await old.PutAsync(2, Ann);
        await map.PutAsync(3, Ann);

        Assert.That(async () => await byAge.All().KeysAsync(), Refused(LoomErrorCode.IndexNotBuilt));
        Assert.That((await map.DropIndexAsync("age"), await map.DropIndexAsync("age")), Is.EqualTo((true, false)));
        Assert.That(store.RawKeys("m/i/"), Is.Empty);
    }

    /// <summary>The transactions of the rebuild are the definition, one entry, and the definition again.</summary>
    [Test]
    public async Task A_rebuild_that_a_drop_overtakes_fails_and_leaves_nothing([Values(2, 3)] int before)
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await Plain(store).PutAsync(1, Ann);
        int calls = 0;
        ILoomReplica slow = OtherProcess.Of(store, call =>
        {
            if (call == nameof(store.TransactAsync) && ++calls == before)
            {
                Assert.That(async () => await Plain(store).PutAsync(2, Ann), Refused(LoomErrorCode.OutdatedMap));
                Outside(async () => await Plain(store).DropIndexAsync("age"));
            }
        });

        Assert.That(async () => await Indexed(slow).ByAge.RebuildAsync(), Refused(LoomErrorCode.IndexNotBuilt));
        Assert.That(store.RawKeys("m/i/"), Is.Empty);
        Assert.That(Definition(store), Does.Not.Contain("age"));
    }

    [Test]
    public async Task A_put_of_a_map_without_indexes_is_one_call_and_stores_one_key()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        List<string> calls = [];
        await Plain(OtherProcess.Of(store, calls.Add)).PutAsync(1, Ann);
        Assert.That(calls, Is.EqualTo(new[] { nameof(store.TransactAsync) }));
        Assert.That(store.Range(new RangeQuery(KeyRange.All)).TotalCount, Is.EqualTo(1));
    }

    internal static LoomMap<int, User> Plain(ILoomStore store) => new(store, "m");

    private static (LoomMap<int, User> Map, LoomIndex<int, int, User> ByAge) Indexed(ILoomStore store)
    {
        LoomMap<int, User> map = Plain(store);
        return (map, map.AddIndex("age", user => user.Age));
    }

    private static string? Definition(LoomStore store) => store.Get<string>("m/.definition");
}
