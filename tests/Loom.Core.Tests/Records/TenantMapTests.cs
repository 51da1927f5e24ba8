using Loom.Core.Model;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>A release adds an index to maps whose names are known only at run time, so that no host declares them (X7).</summary>
[OnEachStore]
internal sealed class TenantMapTests
{
    private const string Name = "tenants/acme";

    private static readonly User Ann = new("ann", 30);
    private static readonly User Bob = new("bob", 40);

    private static readonly Dictionary<string, Func<ILoomStore, LoomMap<int, User>, Task>> Calls = new()
    {
        ["put"] = (_, map) => map.PutAsync(2, Bob),
        ["update"] = (_, map) => map.UpdateAsync(2, _ => Bob),
        ["commit"] = (store, map) => store.CommitAsync(t => t.Insert(map, 2, Bob)),
        ["load"] = (_, map) => map.LoadAsync([Bob], _ => 2),
        ["steps"] = (_, map) => map.UpdateInStepsAsync(user => user with { Age = 31 }, LoomUpdate.Idempotent),
        ["query"] = (_, map) => map.CountAsync(user => user.Age == 30),
        ["range"] = (_, map) => map.Where(user => user.Age < 35).ToListAsync(),
    };

    internal static IEnumerable<string> Ways => Calls.Keys;

    [Test]
    public async Task The_first_call_works_and_starts_the_build(
        [ValueSource(nameof(Ways))] string way,
        [Values] bool unique
    )
    {
        ILoomStore store = SuiteStore.Open();
        await new LoomMap<int, User>(store, Name).PutAsync(1, Ann);

        await Calls[way](store, WithIndex(store, unique));

        await Wait.UntilAsync(() => store.Local().IndexesOf(Name) is [{ IsBuilt: true }]);
        LoomQuery<int, User> youngest = WithIndex(store, unique).OrderBy(user => user.Age).Take(1);
        Assert.That(await youngest.KeysOnceIndexedAsync("age"), Is.EqualTo([1]));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task No_call_waits_for_the_build_of_an_index_that_is_not_unique([ValueSource(nameof(Ways))] string way)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        await new LoomMap<int, User>(store, Name).PutAsync(1, Ann);

        // Only a leader builds.
        node.Leader = MemberId.None;
        await Calls[way](store, WithIndex(store, unique: false));

        Assert.That(store.IndexesOf(Name).Single().IsBuilt, Is.False);
    }

    [Test]
    public async Task An_index_that_the_store_refuses_stops_a_call_only_if_it_is_unique(
        [ValueSource(nameof(Ways))] string way
    )
    {
        ILoomStore store = SuiteStore.Open();
        await new LoomMap<int, User>(store, Name).PutAsync(1, Ann);
        await store.ApplyAsync([.. Enumerable.Range(0, StoredIndex.MaxOfMap).Select(OtherIndex)]);

        await Calls[way](store, WithIndex(store, unique: false));

        await Assert.ThatAsync(
            () => WithIndex(store, unique: true).PutAsync(3, new("eve", 50)),
            Refused(LoomErrorCode.TooManyIndexes)
        );

        static IndexOperation OtherIndex(int number) =>
            RawIndexes.OfTags(
                Name,
                $"other{number}",
                new(TermKind.Read, new Term(TermKind.Member, new Term(TermKind.Record)) { Name = "Email" })
                {
                    Form = KeyForms.String,
                }
            );
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_write_waits_for_a_unique_index_until_its_timeout_and_the_advice_works()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        await new LoomMap<int, User>(store, Name).PutAsync(1, Ann);
        LoomMap<int, User> map = new(
            store,
            Name,
            new LoomMapOptions { ContentionTimeout = TimeSpan.FromMilliseconds(300) }
        );
        LoomIndex byAge = map.AddIndex("age", user => user.Age, unique: true);
        MemberId leader = node.Leader;
        node.Leader = MemberId.None;

        await Assert.ThatAsync(
            () => map.PutAsync(2, Bob),
            Refused(LoomErrorCode.IndexNotBuilt).And.Message.Contains("RebuildAsync").And.Message.Not.Contains("AddMap")
        );

        node.Leader = leader;
        await byAge.RebuildAsync();
        await map.PutAsync(2, Bob);
    }

    [Test]
    public async Task An_index_on_a_getter_serves_only_if_the_getter_returns_what_is_stored(
        [Values("ann", "Ann")] string stored
    )
    {
        ILoomStore store = SuiteStore.Open();
        await new LoomMap<int, Lowered>(store, Name).PutAsync(1, new() { Email = stored });
        await Open().PutAsync(2, new() { Email = "bob" });
        await Wait.UntilAsync(() =>
            store.Local().IndexesOf(Name) is [{ IsBuilt: true } index]
            && index.BuiltAt <= store.Local().Status.Revision.Number
        );

        LoomQuery<int, Lowered> ann = Open().Where(user => user.Email == "ann");
        if (stored != "ann")
        {
            // Through the index, the query would miss the record without an error.
            await Assert.ThatAsync(() => ann.KeysAsync(), Throws.TypeOf<NotSupportedException>());
            return;
        }

        Assert.That(await ann.KeysByIndexAsync("email"), Is.EqualTo([1]));
        await Wait.UntilAsync(() => store.Local().IndexesOf(Name)[0].VerifiedVersion == 1);

        LoomMap<int, Lowered> Open()
        {
            LoomMap<int, Lowered> map = new(store, Name);
            map.AddIndex("email", user => user.Email);
            return map;
        }
    }

    private static LoomMap<int, User> WithIndex(ILoomStore store, bool unique)
    {
        LoomMap<int, User> map = new(store, Name);
        map.AddIndex("age", user => user.Age, unique);
        return map;
    }

    internal sealed class Lowered
    {
        public string Email
        {
            get => field.Replace('A', 'a');
            init;
        } = "";
    }
}
