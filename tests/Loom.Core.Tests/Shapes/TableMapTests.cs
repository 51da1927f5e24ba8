using System.Text.Json;
using Loom.Core.Model;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;
using static Loom.TestSupport.RawTables;

namespace Loom.Core.Tests.Shapes;

/// <summary>A <see cref="LoomMap{TKey, TValue}"/> reads a table of EF Core, and changes nothing of it (rule X10).</summary>
[OnEachStore]
[Category(Tier.Slow)]
internal sealed class TableMapTests
{
    private const string People = "db/People";

    [Test]
    public async Task Each_write_is_refused_and_leaves_no_trace([Values] bool checksShape)
    {
        await using SuiteStore test = new();
        await AddPeopleAsync(test.Store);
        LoomMap<int, Named> map = new(test.Store, People, options: new() { ChecksShape = checksShape });
        LoomMap<int, Named> indexed = new(test.Store, People, options: new() { ChecksShape = checksShape });
        LoomIndex index = indexed.AddIndex("other", one => one.Name.Length);
        string before = await StateAsync(test.Store);
        Func<Task>[] writes =
        [
            () => map.PutAsync(3, new("Cy")),
            () => map.InsertAsync(3, new("Cy")),
            () => map.UpdateAsync(1, _ => new("Cy")),
            () => map.UpdateAsync(1, _ => null),
            () => map.DeleteAsync(1),
            () => map.LoadAsync([new Named("Cy")], _ => 3),
            () => map.UpdateInStepsAsync(one => one with { Name = "Cy" }, LoomUpdate.Idempotent),
            () => map.UpdateInStepsAsync(one => one with { Name = "Cy" }, name: "rename"),
            () => map.Where(one => one.Name == "Ann").ExecuteDeleteAsync(),
            () => map.DeleteInStepsAsync(),
            () => map.DropIndexAsync("name"),
            () => indexed.PutAsync(3, new("Cy")),
            () => index.RebuildAsync(),
        ];
        foreach ((int position, Func<Task> write) in writes.Index())
        {
            await Assert.ThatAsync(write, ErrorCode.IsThrown(LoomErrorCode.TableWriteRefused), $"write {position}");
        }

        Assert.That(await StateAsync(test.Store), Is.EqualTo(before));
    }

    [Test]
    public async Task A_class_with_some_or_all_columns_reads_and_watches()
    {
        await using SuiteStore test = new();
        await AddPeopleAsync(test.Store);
        string before = await StateAsync(test.Store);
        LoomMap<int, Person> whole = new(test.Store, People);
        LoomMap<int, Named> part = new(test.Store, People);
        Assert.That((await whole.GetAsync(1))!.Tags, Is.EqualTo((string[])["a"]));
        Assert.That(await part.GetAsync(2), Is.EqualTo(new Named("Bob")));
        Assert.That((await whole.Where(one => one.Age > 30).SingleAsync()).Name, Is.EqualTo("Ann"));
        Assert.That(await part.CountAsync(one => one.Name == "Bob"), Is.EqualTo(1));
        Assert.That(await StateAsync(test.Store), Is.EqualTo(before));

        Mirror<Person> all = new();
        Mirror<Named> some = new();
        SubscriptionOptions options = Mirror<Named>.Options();
        options.IgnoresUnknownProperties = true;
        await using (all.Run(whole))
        {
            await Wait.UntilAsync(() => all.Rows.Length == 2);
            await test.Store.SaveRowsAsync(DeleteRow(People, 2));
            await Wait.UntilAsync(() => all.Rows.Length == 1);
        }

        await using (some.Run(part, options))
        {
            await Wait.UntilAsync(() => some.Rows is [{ Value.Name: "Ann" }]);
        }
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_host_may_declare_the_map_but_no_index_of_it()
    {
        await using SuiteStore test = new();
        await AddPeopleAsync(test.Store);
        string before = await StateAsync(test.Store);
        await Assert.ThatAsync(
            () => StartAsync<WithIndex>(test),
            ErrorCode.IsThrown(LoomErrorCode.IndexNotBuilt).And.Message.Contains("HasIndex")
        );

        using IHost host = await StartAsync<WithoutIndex>(test);
        Assert.That(await host.Services.GetRequiredService<WithoutIndex>().GetAsync(1), Is.EqualTo(new Named("Ann")));
        await test.AdvanceAsync(TimeSpan.FromMinutes(2));
        await host.StopAsync();
        Assert.That(await StateAsync(test.Store), Is.EqualTo(before));
    }

    private static async Task<IHost> StartAsync<TMap>(SuiteStore test)
        where TMap : class, ILoomMap
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddLoom().AddMap<TMap>();
        builder.Services.UseSuiteStore(test.StartProcess());
        IHost host = builder.Build();
        try
        {
            await host.StartAsync();
            return host;
        }
        catch
        {
            host.Dispose();
            throw;
        }
    }

    private static async Task AddPeopleAsync(ILoomStore store)
    {
        await new LoomMap<int, Named>(store, People).AddIndex("name", one => one.Name, unique: true).RebuildAsync();
        await store.DefineTableAsync(
            People,
            Shape("integer", ["Id:Int32", "Name:String", "Age:Int32?", "Tags:any", "Extra:any"])
        );
        await store.SaveRowsAsync(
            PutRow(People, 1, "{'Id':1,'Name':'Ann','Age':40,'Tags':['a'],'Extra':{'x':1}}"),
            PutRow(People, 2, "{'Id':2,'Name':'Bob','Age':null,'Tags':[],'Extra':{}}")
        );
    }

    /// <summary>Returns the shape, the indexes and the keys of the table as text.</summary>
    private static async Task<string> StateAsync(ILoomStore store)
    {
        MapKeys map = new(People);
        RangeResult keys = await store.RangeAsync(new RangeQuery(map.Whole));
        StoredIndex[] indexes = StoredIndex.ReadAll(await store.RangeAsync(StoredIndex.Query(map.Records)));
        return string.Join(
            '\n',
            [
                Convert.ToHexString(await store.ShapeOfAsync(People)),
                .. indexes.Select(index => index.Id),
                .. keys.KeyValues.Select(pair => $"{PrintableKey.Escape(pair.Key)} {pair.ModRevision}"),
            ]
        );
    }

    internal sealed record Named(string Name);

    internal sealed class Person
    {
        public int Id { get; set; }

        public string Name { get; set; } = "";

        public int? Age { get; set; }

        public List<string> Tags { get; set; } = [];

        public JsonElement Extra { get; set; }
    }

    internal sealed class WithIndex : LoomMap<int, Named>
    {
        public WithIndex(ILoomStore store)
            : base(store, People) => AddIndex("other", one => one.Name.Length);
    }

    internal sealed class WithoutIndex : LoomMap<int, Named>
    {
        public WithoutIndex(ILoomStore store)
            : base(store, People) => RemoveIndex("name");
    }
}
