using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>No writer can part an index from its records (X6). These maps are not declared in a host.</summary>
[OnEachStore]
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

    /// <summary>The index is stored after the script has made its transaction, so only the store can keep it.</summary>
    [TestCaseSource(nameof(Ways))]
    public async Task A_writer_that_lacks_a_stored_index_keeps_it(string way)
    {
        ILoomStore store = SuiteStore.Open();
        await Plain(store).PutAsync(1, new User("bob", 1));
        (_, LoomIndex byAge) = Indexed(store);
        ILoomReplica script = BeforeFirstTransaction(store, async () => await byAge.RebuildAsync());
        if (way.EndsWith("delete", StringComparison.Ordinal))
        {
            await Writes[way](script, Plain(script));
            Assert.That(store.RawKeys("m/"), Is.Empty);
            return;
        }

        await Writes[way](script, Plain(script));
        Assert.That(store.Entries("m"), Is.EqualTo([$"age={Ann.Age:d20}"]));
    }

    [Test]
    public async Task A_value_that_an_index_cannot_read_is_refused_and_the_advice_works()
    {
        ILoomStore store = SuiteStore.Open();
        await Indexed(store).Map.PutAsync(1, Ann);
        LoomMap<int, Dictionary<string, string>> changed = new(store, "m", new LoomMapOptions { ChecksShape = false });
        Dictionary<string, string> value = new() { ["Age"] = "old" };

        Assert.That(
            () => changed.PutAsync(1, value),
            Refused(LoomErrorCode.OutdatedMap).And.Message.Contains("'age'").And.Message.Contains("DropIndexAsync")
        );
        await changed.DropIndexAsync("age");
        await changed.PutAsync(1, value);
    }

    [Test]
    public async Task An_old_writer_that_lacks_a_unique_member_goes_on()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Item> items = new(store, "m", new LoomMapOptions { ChecksShape = false });
        await items.AddIndex("count", item => item.Count, unique: true).RebuildAsync();

        await Plain(store).PutAsync(1, Ann);
        await Plain(store).PutAsync(2, Ann);
        Assert.That(() => items.PutAsync(3, new("none", 0)), Refused(LoomErrorCode.UniqueViolation));
    }

    [Test]
    public async Task Queries_pass_over_an_index_while_a_record_lacks_a_member_whose_default_is_not_known()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, WithToken> map = new(store, "m", new LoomMapOptions { ChecksShape = false });
        LoomIndex byToken = map.AddIndex("token", user => user.Token, unique: true);
        await byToken.RebuildAsync();
        await Plain(store).PutAsync(1, Ann);
        Assert.That(() => byToken.RebuildAsync(), Refused(LoomErrorCode.IndexNotBuilt));

        await Assert.ThatAsync(
            () => map.OrderBy(user => user.Token).KeysAsync(),
            Refused(LoomErrorCode.UnreadableRecord)
        );
        await map.PutAsync(1, new());
        Assert.That(await map.OrderBy(user => user.Token).KeysByIndexAsync("token"), Is.EqualTo([1]));
    }

    [Test]
    public async Task A_script_cannot_take_the_unique_index_of_a_new_map_out_of_service()
    {
        ILoomStore store = SuiteStore.Open();
        People people = new(store);
        await people.Map.PutAsync(1, new User("bob", 1));

        Assert.That(
            () => store.Map<int, User>("people").PutAsync(2, new User("bob", 2)),
            Throws.TypeOf<UniqueViolationException>().With.Message.Contains("'email'")
        );
        Assert.That(
            () => store.PutAsync(RecordKey("people", 2), new User("bob", 2)),
            Refused(LoomErrorCode.UniqueViolation)
        );
        Assert.That(() => store.IncrementAsync(RecordKey("people", 2)), Refused(LoomErrorCode.OutdatedMap));
        Assert.That(() => people.Map.PutAsync(2, new User("bob", 2)), Refused(LoomErrorCode.UniqueViolation));
        Assert.That(await people.WithEmail("bob").KeysByIndexAsync("email"), Is.EqualTo(new[] { 1 }));
    }

    [Test]
    public async Task A_put_of_no_JSON_beside_a_typed_one_fails_the_commit_at_once()
    {
        ILoomStore store = SuiteStore.Open();
        People people = await People.FillAsync(store);
        int runs = 0;
        Assert.That(
            () =>
                store.CommitAsync(t =>
                {
                    runs++;
                    t.Put(people.Map, 1, Ann);
                    t.Put(RecordKey("people", 2), "no JSON");
                }),
            Refused(LoomErrorCode.OutdatedMap)
        );
        Assert.That(runs, Is.LessThan(3));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task Any_delete_of_a_record_frees_its_values([Values("key", "prefix", "lease", "expiry")] string way)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        People people = new(store);
        LeaseGrant lease = await store.Leases.GrantAsync(TimeSpan.FromSeconds(10));
        await people.Map.PutAsync(1, Ann, lease.Id);
        await (
            way switch
            {
                "key" => store.DeleteAsync(RecordKey("people", 1)),
                "prefix" => store.DeleteAsync(KeyRange.Prefix("people/r/")),
                "lease" => store.Leases.RevokeAsync(lease.Id),
                _ => store.PassAsync(node, TimeSpan.FromMinutes(1)),
            }
        );

        Assert.That(store.Entries("people"), Is.Empty);
        await people.Map.PutAsync(2, Ann);
    }

    [Test]
    public async Task Only_the_store_writes_fill_keys_and_a_whole_map_can_be_deleted([Values] bool inSteps)
    {
        ILoomStore store = SuiteStore.Open();
        await Plain(store)
            .LoadAsync(Enumerable.Range(0, inSteps ? 600 : 2).Select(age => new User("", age)), user => user.Age);
        (LoomMap<int, User> map, LoomIndex byAge) = Indexed(store);
        await byAge.RebuildAsync();
        string fill = store.RawKeys("m/~fill/")[0];

        Assert.That(() => store.DeleteAsync(fill), Refused(LoomErrorCode.OutdatedMap));
        Assert.That(() => store.PutAsync(fill + "1", "1"), Refused(LoomErrorCode.OutdatedMap));
        await store.PutAsync("other/~fill/00/x", "a key of no map");

        await (
            inSteps ? (Task)store.DeleteInStepsAsync(KeyRange.Prefix("m/")) : store.DeleteAsync(KeyRange.Prefix("m/"))
        );
        Assert.That(store.RawKeys("m/"), Is.Empty);
        await map.PutAsync(1, Ann);
        Assert.That(await map.OrderBy(user => user.Age).KeysByIndexAsync("age"), Is.EqualTo(new[] { 1 }));
    }

    [Test]
    public async Task Keys_that_only_look_like_parts_of_an_index_have_no_effect_and_are_left_alone()
    {
        ILoomStore store = SuiteStore.Open();
        await Plain(store).PutAsync(1, Ann);
        (LoomMap<int, User> map, LoomIndex byAge) = Indexed(store);
        string[] odd = [$"m/i/{map.Layout.Indexes.All[0].Id}/1\02", "m/~fill/", $"m/~fill/00/{1:d20}"];
        await store.CommitAsync(t => Array.ForEach(odd, key => t.Put(key, 1)));

        await byAge.RebuildAsync();
        Assert.That(await map.OrderBy(user => user.Age).KeysByIndexAsync("age"), Is.EqualTo([1]));
        await map.DeleteAsync(1);
        await map.DropIndexAsync("age");

        Assert.That(store.RawKeys("m/"), Is.EqualTo(odd));
    }

    [Test]
    public async Task A_query_is_one_call_and_its_cursor_does_not_name_the_map()
    {
        ILoomStore store = SuiteStore.Open();
        await People.FillAsync(store);
        List<string> calls = [];
        People people = new(OtherProcess.Of(store, calls.Add));

        // The first read of a process also fetches the shape of the map.
        await people.Map.GetAsync(30);
        calls.Clear();

        Page<LoomRecord<int, User>> page = await people.InAgeOrder.Reverse().WithKeys().ToPageAsync(3);

        Assert.That(calls, Is.EqualTo([nameof(store.RangeAsync)]));
        Assert.That(page.Items[2], Is.EqualTo(await people.Map.GetRecordAsync(30)));
        Assert.That(
            System.Buffers.Text.Base64Url.DecodeFromChars(page.NextCursor).AsSpan().IndexOf("people"u8),
            Is.Negative
        );
    }

    [Test]
    public async Task A_corrected_record_is_found_by_its_new_values_and_they_are_taken()
    {
        ILoomStore store = SuiteStore.Open();
        People people = await People.FillAsync(store);
        await store.CorrectAsync("people", 20, """{"Email":"u99","Age":2}""");

        Assert.That(await people.InEmailOrder.KeysByIndexAsync("email"), Is.EqualTo(new[] { 10, 30, 40, 50, 20 }));
        Assert.That(
            await people.InEmailOrder.Reverse().KeysByIndexAsync("email"),
            Is.EqualTo(new[] { 20, 50, 40, 30, 10 })
        );
        Assert.That(await people.WithEmail("u20").CountAsync(), Is.Zero);
        Assert.That(await people.WithAge(1).CountAsync(), Is.EqualTo(4));
        Assert.That(() => people.Map.PutAsync(1, new User("u99", 1)), Refused(LoomErrorCode.UniqueViolation));

        await store.CorrectAsync("people", 30, """{"Email":"u98","Age":2}""");
        await people.Map.PutAsync(1, new User("u30", 1));
    }

    [Test]
    public async Task A_correction_that_cannot_be_read_fails_only_the_queries_that_reach_it()
    {
        ILoomStore store = SuiteStore.Open();
        People people = await People.FillAsync(store);
        await store.CorrectAsync("people", 20, """{"Email":"u20","Notes":1}""");

        Assert.That(() => people.WithEmail("u20").KeysAsync(), Refused(LoomErrorCode.UnreadableRecord));
        Assert.That(await people.WithEmail("u10").KeysByIndexAsync("email"), Is.EqualTo(new[] { 10 }));
        await people.Map.PutAsync(1, Ann);
    }

    [Test]
    public async Task A_changed_selector_is_another_index_and_a_renamed_parameter_is_not()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, User> first = Plain(store);
        first.AddIndex("email", user => user.Email, unique: true);
        await first.PutAsync(1, new User("Ann", 1));

        LoomMap<int, User> same = Plain(store);
        same.AddIndex("email", static (User u) => u.Email!, unique: true);
        await same.PutAsync(2, new User("Bob", 1));

        LoomMap<int, User> map = Plain(store);
        LoomIndex byEmail = map.AddIndex("email", user => user.Email!.ToLowerInvariant(), unique: true);
        LoomQuery<int, User> ann = map.Where(user => user.Email!.ToLowerInvariant() == "ann");
        Assert.That(() => map.PutAsync(3, Ann), Refused(LoomErrorCode.UniqueViolation));

        await byEmail.RebuildAsync();
        Assert.That(store.Entries("m"), Is.EqualTo(new[] { "email=ann", "email=bob" }));
        Assert.That(await ann.KeysByIndexAsync("email"), Is.EqualTo([1]));
        Assert.That(() => map.PutAsync(3, Ann), Refused(LoomErrorCode.UniqueViolation));
    }

    [Test]
    public async Task An_index_on_a_default_that_differs_at_each_read_is_refused_until_one_is_declared()
    {
        ILoomStore store = SuiteStore.Open();
        await Plain(store).PutAsync(1, Ann);
        LoomMap<int, WithToken> map = new(store, "m", new LoomMapOptions { ChecksShape = false });
        LoomIndex byToken = map.AddIndex("token", user => user.Token);
        Assert.That(
            () => byToken.RebuildAsync(),
            Refused(LoomErrorCode.IndexNotBuilt).And.Message.Contains("[DefaultValue]")
        );

        LoomMap<int, WithDeclaredToken> declared = new(store, "m", new LoomMapOptions { ChecksShape = false });
        await declared.AddIndex("token", user => user.Token).RebuildAsync();
        Assert.That(await declared.Where(user => user.Token == Guid.Empty).KeysByIndexAsync("token"), Is.EqualTo([1]));
    }

    [Test]
    public async Task A_rebuild_lists_all_duplicates_and_queries_find_them()
    {
        ILoomStore store = SuiteStore.Open();
        string[] emails = ["a", "b", "a", "c", "b", "a"];
        await store.CommitAsync(t =>
            emails
                .Index()
                .ToList()
                .ForEach(one => t.Put(store.Map<int, User>("people"), one.Index, new User(one.Item, 1)))
        );
        People people = new(store);
        await people.ByAge.RebuildAsync();

        UniqueViolationException error = (
            await Assert.ThrowsAsync<UniqueViolationException>(() => people.ByEmail.RebuildAsync())
        )!;
        Assert.That(error.Duplicates, Is.EqualTo(new[] { new[] { 0, 2, 5 }, [1, 4] }));
        Assert.That(await people.WithEmail("b").KeysByIndexAsync("email"), Is.EqualTo(new[] { 1, 4 }));
        Assert.That(() => people.Map.PutAsync(9, new User("b", 1)), Refused(LoomErrorCode.UniqueViolation));

        await people.Map.UpdateAsync(2, old => old! with { Age = 5 });
        await people.Map.UpdateAsync(2, old => old! with { Email = "d" });
        await people.Map.Where((key, _) => key > 3).ExecuteDeleteAsync();
        Assert.That(await people.ByEmail.RebuildAsync(), Is.Zero);
    }

    [Test]
    public async Task A_map_that_gets_a_record_during_the_first_write_is_not_taken_for_new([Values] bool commits)
    {
        ILoomStore store = SuiteStore.Open();
        ILoomReplica slow = BeforeFirstTransaction(store, async () => await Plain(store).PutAsync(9, Ann));
        LoomMap<int, User> map = Indexed(slow).Map;
        Assert.That(await Indexed(store).Map.OrderBy(user => user.Age).KeysAsync(), Is.Empty);

        await (commits ? slow.CommitAsync(t => t.Put(map, 1, Ann)) : map.PutAsync(1, Ann));
        Assert.That(await map.OrderBy(user => user.Age).KeysOnceIndexedAsync("age"), Is.EqualTo(new[] { 1, 9 }));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task During_a_build_only_new_unique_values_wait_and_a_drop_ends_it()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        await Plain(store).PutAsync(1, Ann);
        await Plain(store).PutAsync(2, new User("bob", 1));
        LoomMap<int, User> map = new(
            store,
            "m",
            new LoomMapOptions { ContentionTimeout = TimeSpan.FromMilliseconds(300) }
        );

        // Only a leader builds.
        node.Leader = MemberId.None;
        Task build = map.AddIndex("email", user => user.Email, unique: true).RebuildAsync();
        await Wait.UntilAsync(() => store.IndexesOf("m").Length == 1);

        await map.UpdateAsync(1, old => old! with { Age = 31 });
        await Plain(store).PutAsync(3, new User("eve", 1));
        Assert.That(() => map.PutAsync(1, new User("bob", 1)), Refused(LoomErrorCode.IndexNotBuilt));
        Assert.That(() => map.PutAsync(4, Ann), Refused(LoomErrorCode.UniqueViolation));

        await map.DropIndexAsync("email");
        await Assert.ThatAsync(() => build, Refused(LoomErrorCode.IndexNotBuilt));
        Assert.That(store.RawKeys("m/"), Has.Length.EqualTo(3));
    }

    [Test]
    public async Task A_put_is_one_call_and_reads_nothing([Values] bool hasIndex)
    {
        ILoomStore store = SuiteStore.Open();
        List<string> calls = [];
        ILoomReplica process = OtherProcess.Of(store, calls.Add);
        LoomMap<int, User> map = hasIndex ? Indexed(process).Map : Plain(process);
        await map.PutAsync(1, new User("bob", 1));
        calls.Clear();

        await map.PutAsync(1, Ann);
        Assert.That(calls, Is.EqualTo(new[] { nameof(store.TransactAsync) }));
        Assert.That(store.RawKeys(), Has.Length.EqualTo(1));
    }

    internal static LoomMap<int, User> Plain(ILoomStore store) => new(store, "m");

    private static (LoomMap<int, User> Map, LoomIndex ByAge) Indexed(ILoomStore store)
    {
        LoomMap<int, User> map = Plain(store);
        return (map, map.AddIndex("age", user => user.Age));
    }

    [LoomRemoved("Email", "Age", "Notes")]
    internal sealed class WithDeclaredToken
    {
        [System.ComponentModel.DefaultValue(typeof(Guid), "00000000-0000-0000-0000-000000000000")]
        public Guid Token { get; set; } = Guid.NewGuid();
    }

    [LoomRemoved("Email", "Age", "Notes")]
    internal sealed class WithToken
    {
        public Guid Token { get; set; } = Guid.NewGuid();
    }
}
