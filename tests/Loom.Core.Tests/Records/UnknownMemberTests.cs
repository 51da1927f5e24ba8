using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Loom.Core.Records;
using Loom.TestNodes;
using Loom.TestSupport;
using MessagePack;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>A newer version has stored members that the types here lack. Their names begin with X.</summary>
[OnEachStore]
public sealed partial class UnknownMemberTests
{
    private const string Key = "m/r/k";

    private const string Stored = """
        {"Size":1,"X":{"a":[1.50,null]},"Main":{"Name":"m","X":1},"Spare":null,
        "List":[{"Name":"a","X":2},{"Name":"b"},{"Name":"c","X":3}],"Named":{"p":{"Name":"p","X":4},"q":{"Name":"q"}}}
        """;

    private static readonly Dictionary<string, Func<ILoomStore, LoomMap<string, Site>, Task>> Updates = new()
    {
        ["map"] = async (_, map) => await map.UpdateAsync("k", Grow),
        ["key"] = async (store, _) => await store.UpdateAsync<Site>(Key, Grow),
        ["unchanged"] = async (_, map) =>
            await map.PutIfUnchangedAsync("k", Grow(map.Get("k")), map.GetRecord("k")!.Revision),
        ["commit, map"] = async (store, map) => await store.CommitAsync(async t => await t.UpdateAsync(map, "k", Grow)),
        ["commit, key"] = async (store, _) => await store.CommitAsync(async t => await t.UpdateAsync<Site>(Key, Grow)),
        ["get and put, map"] = async (store, map) =>
            await store.CommitAsync(async t => t.Put(map, "k", Grow(await t.GetAsync(map, "k")))),
        ["get and put, key"] = async (store, _) =>
            await store.CommitAsync(async t => t.Put(Key, Grow(await t.GetAsync<Site>(Key)))),
        ["plain get and two puts"] = async (store, map) =>
            await store.CommitAsync(t =>
            {
                Site grown = Grow(map.Get("k"));
                t.Put(map, "k", grown);
                t.Put(map, "k", grown);
            }),
        ["query and put"] = async (store, map) =>
            await store.CommitAsync(async t => t.Put(map, "k", Grow(await map.FirstAsync()))),
        ["get record and put, map"] = async (store, map) =>
            await store.CommitAsync(async t => t.Put(map, "k", Grow((await t.GetRecordAsync(map, "k"))!.Value))),
        ["get record and put with a time to live, key"] = async (store, _) =>
            await store.CommitAsync(async t =>
                t.Put(Key, Grow((await t.GetRecordAsync<Site>(Key))!.Value), TimeSpan.FromDays(1))
            ),
    };

    /// <summary>A change, and the name and X of each part afterwards. Null: the change is refused.</summary>
    private static readonly Dictionary<string, (Func<Site, Site> Change, string? Parts)> Changes = new()
    {
        ["change a property's object"] = (s => s with { Main = new("n") }, "n1 a2 b c3 p4 q"),
        ["remove a property's object"] = (s => s with { Main = null }, "a2 b c3 p4 q"),
        ["move to another property"] = (s => s with { Main = null, Spare = s.Main }, null),
        ["move and fill the place"] = (s => s with { Main = new("n"), Spare = s.Main }, null),
        ["insert"] = (s => s with { List = [new("n"), .. s.List] }, "m1 n a2 b c3 p4 q"),
        ["remove"] = (s => s with { List = s.List[1..] }, "m1 b c3 p4 q"),
        ["reverse"] = (s => s with { List = [s.List[2], s.List[1], s.List[0]] }, "m1 c3 b a2 p4 q"),
        ["change a known element"] = (s => s with { List = [s.List[0], new("n"), s.List[2]] }, "m1 a2 n c3 p4 q"),
        ["change an unknown element"] = (s => s with { List = [new("n"), s.List[1], s.List[2]] }, null),
        ["repeat an element"] = (s => s with { List = [.. s.List, s.List[0]] }, null),
        ["change elements into each other"] = (s => s with { List = [new("c"), new("a"), new("d")] }, null),
        ["move out of the list"] = (s => s with { List = s.List[1..], Spare = s.List[0] }, null),
        ["change and add entries"] = (
            s =>
                s with
                {
                    Named = new(s.Named) { ["p"] = new("n"), ["r"] = new("r") },
                },
            "m1 a2 b c3 n4 q r"
        ),
        ["remove an entry"] = (s => s with { Named = new() { ["q"] = s.Named["q"] } }, "m1 a2 b c3 q"),
        ["rename a key"] = (
            s =>
                s with
                {
                    Named = new() { ["r"] = s.Named["p"], ["q"] = s.Named["q"] },
                },
            null
        ),
        ["swap entries"] = (
            s =>
                s with
                {
                    Named = new() { ["p"] = s.Named["q"], ["q"] = s.Named["p"] },
                },
            null
        ),
    };

    private static IEnumerable<string> Ways => Updates.Keys;

    private static IEnumerable<string> Kinds => Changes.Keys;

    [Test]
    [Needs(Need.OwnStore)]
    public async Task Each_kind_of_update_keeps_all_unknown_members(
        [ValueSource(nameof(Ways))] string way,
        [Values] bool hasContext,
        [Values] bool hasIndex
    )
    {
        await using LoomStore store = ImmediateNode.OpenStore(
            out _,
            new() { JsonOptions = hasContext ? SiteJson.Default.Options : null }
        );
        LoomMap<string, Site> map = new(store, "m");
        await store.PutAsync(Key, Stored);

        // The store refuses a put by the plain key once the map has an index.
        if (hasIndex && !way.EndsWith("key", StringComparison.Ordinal))
        {
            await map.AddIndex("size", site => site.Size).RebuildAsync();
        }

        await Updates[way](store, map);
        Assert.That(
            store.Get<string>(Key),
            Is.EqualTo(Stored.ReplaceLineEndings("").Replace("\"Size\":1", "\"Size\":2", StringComparison.Ordinal))
        );
    }

    [TestCaseSource(nameof(Kinds))]
    public async Task An_unknown_member_stays_with_its_object_or_the_update_is_refused(string kind)
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync(Key, Stored);
        (Func<Site, Site> change, string? parts) = Changes[kind];
        if (parts is null)
        {
            Assert.That(
                async () => await store.UpdateAsync<Site>(Key, old => change(old!)),
                Refused(LoomErrorCode.OutdatedMap).And.Message.Contains("'X', which Part")
            );
            Assert.That(store.Local().Get<string>(Key), Is.EqualTo(Stored));
            return;
        }

        await store.UpdateAsync<Site>(Key, old => change(old!));
        JsonNode site = JsonNode.Parse(store.Local().Get<string>(Key)!)!;
        JsonNode?[] all =
        [
            site["Main"],
            site["Spare"],
            .. site["List"]!.AsArray(),
            .. site["Named"]!.AsObject().Select(one => one.Value),
        ];
        Assert.That(
            string.Join(' ', all.OfType<JsonNode>().Select(part => $"{part["Name"]}{part["X"]}")),
            Is.EqualTo(parts)
        );
    }

    [Test]
    [Needs(Need.Replica)]
    public async Task A_put_without_a_read_or_after_a_delete_replaces_the_whole_record([Range(0, 3)] int way)
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<string, Site> map = new(store, "m");
        await store.PutAsync(Key, Stored);
        await store.PutAsync("copy", Stored);
        Site site = (await store.GetAsync<Site>("copy"))!;
        await (
            way switch
            {
                0 => (Task)map.PutAsync("k", site),
                1 => store.CommitAsync(t => t.Put(map, "k", site)),
                2 => store.CommitAsync(t => t.Put(Key, site)),
                _ => store.CommitAsync(t =>
                {
                    t.Delete(map, map.GetRecord("k")!.Key);
                    t.Put(map, "k", site);
                }),
            }
        );
        Assert.That(store.Local().Get<string>(Key), Does.Not.Contain("X"));
    }

    [Test]
    public async Task A_put_whose_condition_fails_reports_that_and_no_unknown_member()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<string, Site> map = new(store, "m");
        Site other = new(1, null, null, [new("n")], []);
        Revision old = await map.PutAsync("k", other);
        await store.PutAsync(Key, Stored);
        Assert.That(await map.PutIfUnchangedAsync("k", other, old), Is.Null);
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void What_a_type_reads_in_any_way_does_not_come_back()
    {
        JsonSerializerOptions web = new(JsonSerializerDefaults.Web);
        Assert.That(
            Update(LoomSerializer.Json<Part>(web), """{"NAME":"a","x":1}""", _ => new("b")),
            Is.EqualTo("""{"Name":"b","x":1}""")
        );
        Assert.That(
            Update(LoomSerializer.Json<Renamed>(), """{"Old":"a","Name":"a","Note":"n","Hidden":1}""", old =>
                new() { Name = old.Name + "b" }
            ),
            Is.EqualTo("""{"Name":"ab","Length":2,"Hidden":1}""")
        );
        Assert.That(Update(LoomSerializer.Json<Open>(), """{"X":1}""", _ => new()), Is.EqualTo("{}"));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_getter_that_throws_on_the_old_value_does_not_stop_its_repair() =>
        Assert.That(
            Update(LoomSerializer.Json<Renamed>(), """{"X":1,"Name":null}""", _ => new() { Name = "a" }),
            Is.EqualTo("""{"X":1,"Name":"a","Length":1}""")
        );

    [Test]
    [Needs(Need.OwnStore)]
    public void Elements_that_differ_only_in_unknown_members_are_not_confused()
    {
        const string twins = """[{"Name":"a","X":1},{"Name":"a","X":2}]""";
        Assert.That(Update(LoomSerializer.Json<Part[]>(), twins, old => old), Is.EqualTo(twins));
        Assert.That(
            () => Update(LoomSerializer.Json<Part[]>(), twins, old => old[1..]),
            Refused(LoomErrorCode.OutdatedMap)
        );
        Assert.That(
            () => Update(LoomSerializer.Json<HashSet<Part>>(), twins, old => old),
            Refused(LoomErrorCode.OutdatedMap)
        );
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_derived_value_keeps_its_members_and_gives_none_to_another_type()
    {
        const string disk = """{"$type":"disk","Size":1,"X":1}""";
        ILoomSerializer<Device> json = LoomSerializer.Json<Device>();
        Assert.That(Update(json, disk, _ => new Disk(2)), Is.EqualTo("""{"$type":"disk","Size":2,"X":1}"""));
        Assert.That(() => Update(json, disk, _ => new Card(2)), Refused(LoomErrorCode.OutdatedMap));
        Assert.That(Update(json, """{"$type":"disk","Size":1}""", _ => new Card(2)), Does.Contain("card"));
        Assert.That(
            Update(LoomSerializer.Json<Disk>(), disk, _ => new(2)),
            Does.StartWith("""{"$type":"disk","Size":2""")
        );
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void Json_with_references_is_refused_only_if_it_has_unknown_members()
    {
        ILoomSerializer<List<Renamed>> json = LoomSerializer.Json<List<Renamed>>(
            new JsonSerializerOptions { ReferenceHandler = ReferenceHandler.Preserve }
        );
        const string known = """{"$id":"1","$values":[{"$id":"2","Name":"a","Length":1},{"$ref":"2"}]}""";
        Assert.That(Update(json, known, old => old), Is.EqualTo(known));
        Assert.That(
            () => Update(json, known.Replace("Length", "X", StringComparison.Ordinal), old => old),
            Refused(LoomErrorCode.OutdatedMap)
        );
    }

    [Test]
    [Needs(Need.Replica)]
    public async Task MessagePack_refuses_an_update_that_would_lose_a_member()
    {
        ILoomStore store = SuiteStore.Open();
        await Packed<Item[]>(store).PutAsync("named", [new("a", 1)]);
        await Packed<SerializerTests.Numbered>(store).PutAsync("numbered", new("a"));
        await Packed<Part[]>(store).PutAsync("older", [new("a")]);
        await Packed<(int, string[])[]>(store).PutAsync("union", [(1, ["a"])]);

        Assert.That(
            async () => await Packed<Part[]>(store).UpdateAsync("named", old => old),
            Refused(LoomErrorCode.OutdatedMap).And.Message.Contains("'Count'")
        );
        Assert.That(
            async () => await Packed<First>(store).UpdateAsync("numbered", old => old),
            Refused(LoomErrorCode.OutdatedMap)
        );
        Assert.That(() => Packed<IKind[]>(store).Get("union"), Refused(LoomErrorCode.UnreadableRecord));
        Assert.That(
            await Packed<Item[]>(store).UpdateAsync("older", old => old),
            Is.EqualTo(new[] { new Item("a", 0) })
        );
    }

    private static LoomMap<string, T> Packed<T>(ILoomStore store) =>
        new(store, "m", LoomSerializer.MessagePack<T>(), new LoomMapOptions { ChecksShape = false });

    private static Site Grow(Site? old) => old! with { Size = old.Size + 1 };

    private static string Update<T>(ILoomSerializer<T> json, string stored, Func<T, T> change)
    {
        byte[] old = Encoding.UTF8.GetBytes(stored);
        return Encoding.UTF8.GetString(json.Keep(Key, old, json.Serialize(change(json.Deserialize(old)))));
    }

    public sealed record Site(int Size, Part? Main, Part? Spare, Part[] List, Dictionary<string, Part> Named);

    public sealed record Part(string Name);

    public sealed class Renamed
    {
        public string? Name { get; set; }

        [JsonInclude]
        public int Length => Name!.Length;

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? Note { get; set; }

        [JsonIgnore]
        public int Hidden { get; set; }

        [JsonInclude]
        internal string Old
        {
            set => Name = value;
        }
    }

    public sealed class Open
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; set; }
    }

    [JsonDerivedType(typeof(Disk), "disk")]
    [JsonDerivedType(typeof(Card), "card")]
    public abstract record Device;

    public sealed record Disk(int Size) : Device;

    public sealed record Card(int Size) : Device;

    [MessagePackObject, UnionTag<First>(0)]
    public interface IKind;

    [MessagePackObject]
    public sealed record First([property: Key(0)] string Name) : IKind;

    [JsonSerializable(typeof(Site))]
    internal sealed partial class SiteJson : JsonSerializerContext;
}
