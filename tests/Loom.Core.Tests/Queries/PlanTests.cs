using Loom.TestNodes;
using NUnit.Framework;

namespace Loom.Core.Tests.Queries;

#pragma warning disable CA1304, CA1311 // The store evaluates these lambdas, and users write them this way.

/// <summary>Goal: a query reads little where an index or the key allows it. <see cref="DifferentialTests"/> checks the answers.</summary>
[OnEachStore]
internal sealed class PlanTests
{
    private const int Records = 400;
    private static readonly DateTime Start = new(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    private enum Before
    {
        Open,
        Paid,
    }

    private enum After
    {
        Open,
        Paid,
        Refunded,
    }

    [Flags]
    private enum FewFlags
    {
        Gift = 1,
    }

    [Flags]
    private enum MoreFlags
    {
        Gift = 1,
        Urgent = 2,
    }

    [Test]
    public async Task Usual_lists_read_about_what_they_return()
    {
        LoomMap<int, Item> map = await FillAsync();
        Status[] two = [Status.Open, Status.Shipped];
        int[] ids = [7, 70, 7000];
        LoomQuery<int, Item> ofTenant = map.Where(o => o.Tenant == "t1");

        await ReadsAsync(ofTenant.OrderByDescending(o => o.At).Take(10), "tenant-at", atMost: 11);
        await ReadsAsync(ofTenant.OrderBy(o => o.At).Take(10), "tenant-at", atMost: 10);
        await ReadsAsync(ofTenant.OrderByDescending(o => o.At).ThenBy(o => o.Name).Take(10), "tenant-at", atMost: 11);
        await ReadsAsync(ofTenant.Where(o => o.At > Start.AddHours(379)), "tenant-at", atMost: 5);
        await ReadsAsync(
            ofTenant.Where(o => two.Contains(o.Status)).OrderBy(o => o.At).Take(5),
            "tenant-status-at",
            atMost: 10
        );
        await ReadsAsync(ofTenant.Where(o => o.Name == "Name 5"), "name", atMost: 1);
        await ReadsAsync(map.Where(o => o.Name!.StartsWith("Name 39")), "name", atMost: 11);
        await ReadsAsync(map.Where(o => o.Tags.Contains("tag3")).OrderBy(o => o.At).Take(3), "tag-at", atMost: 3);
        await ReadsAsync(
            map.Where(o => o.Name!.Equals("NAME 399", StringComparison.OrdinalIgnoreCase)),
            "name",
            atMost: 1
        );
        await ReadsAsync(map.Where(o => o.Name!.ToLower().StartsWith("name 39")), "name", atMost: 11);
        await ReadsAsync(map.Where(o => o.Score == null), "score", atMost: 4);
        await ReadsAsync(map.Where((id, _) => ids.Contains(id)), index: null, atMost: 2);
        await ReadsAsync(map.OrderByDescending((id, _) => id).Take(3), index: null, atMost: 3);
        await ReadsAsync(map.Where(o => o.Score != null).Take(3), index: null, atMost: 4);
    }

    [Test]
    public async Task A_late_page_reads_no_more_than_the_first()
    {
        LoomMap<int, Item> map = await FillAsync();
        LoomQuery<int, Item> newest = map.Where(o => o.Tenant == "t1").OrderByDescending(o => o.At);
        string? cursor = (await newest.ToPageAsync(80)).NextCursor;

        using QueryTraces traces = new();
        await newest.ToPageAsync(5, cursor, withTotal: true);
        await newest.MaxAsync(o => o.At);
        await newest.AnyAsync();
        await newest.CountAsync();

        Assert.That(traces.RecordsRead, Is.EqualTo(new long[] { 8, 1, 1, 0 }));
    }

    [Test]
    public async Task A_cursor_outlives_an_index_a_release_and_a_moving_bound()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Row<Before>> old = store.Map<int, Row<Before>>("rows");
        old.AddIndex("number", row => row.Number);
        await old.FillAsync(Enumerable.Range(0, 9).Select(i => new Row<Before>((Before)(i % 2), i)));
        Page<Row<Before>> first = await old.Where(row => row.Number >= 0)
            .OrderBy(row => row.Number)
            .ThenBy(row => row.State)
            .ToPageAsync(3);

        LoomMap<int, Row<After>> next = store.Map<int, Row<After>>("rows");
        await next.DropIndexAsync("number");
        Page<Row<After>> second = await next.Where(row => row.Number >= 1)
            .OrderBy(row => row.Number)
            .ThenBy(row => row.State)
            .ToPageAsync(3, first.NextCursor);

        Assert.That(second.Items.Select(row => row.Number), Is.EqualTo(new[] { 3, 4, 5 }));
    }

    [Test]
    public void A_member_that_is_appended_to_an_enum_changes_no_index()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Row<Before>> before = store.Map<int, Row<Before>>("a");
        before.AddIndex("state", row => row.State, row => row.Number);
        before.AddIndex("open", row => row.Number, where: row => row.State != Before.Paid);
        LoomMap<int, Row<After>> after = store.Map<int, Row<After>>("a");
        after.AddIndex("state", row => row.State, row => row.Number);
        after.AddIndex("open", row => row.Number, where: row => row.State != After.Paid);
        LoomMap<int, Row<FewFlags>> few = store.Map<int, Row<FewFlags>>("b");
        few.AddIndex("gift", row => row.State.HasFlag(FewFlags.Gift));
        LoomMap<int, Row<MoreFlags>> more = store.Map<int, Row<MoreFlags>>("b");
        more.AddIndex("gift", row => row.State.HasFlag(MoreFlags.Gift));

        Assert.That(IdsOf(after), Is.EqualTo(IdsOf(before)));
        Assert.That(IdsOf(more), Is.EqualTo(IdsOf(few)));

        static IEnumerable<string> IdsOf(ILoomMap map) => map.Indexes.Added.Select(index => index.Id);
    }

    [Test]
    public async Task An_index_that_is_not_built_is_passed_over_and_named()
    {
        LoomMap<int, Item> filled = await FillAsync();
        LoomMap<int, Item> map = filled.Store.Map<int, Item>(filled.Name);
        map.AddIndex("count", o => o.Count);

        QueryExplanation run = await map.Where(o => o.Count == 1).ExplainAsync();

        Assert.That((run.IndexName, run.RecordsUsed), Is.EqualTo(((string?)null, 1L)));
        Assert.That(run.Advice, Does.Contain("'count' would help"));
    }

    [Test]
    public async Task The_advised_line_adds_the_index_that_the_query_then_uses()
    {
        ILoomStore store = SuiteStore.Open();
        await FollowAsync(
            map =>
                map.Where(o => o.At > Start && o.Status == Status.Paid && o.Address!.City.ToLower() == "oslo")
                    .OrderBy(o => o.At)
                    .Take(5),
            """AddIndex("status-city-at", x => x.Status, x => x.Address.City.ToLowerInvariant(), x => x.At);""",
            map => map.AddIndex("status-city-at", x => x.Status, x => x.Address!.City.ToLowerInvariant(), x => x.At)
        );
        await FollowAsync(
            map => map.Where(o => o.Lines.Any(line => line.Sku == "a")).OrderByDescending(o => o.At).Take(5),
            """AddListIndex("sku-at", x => x.Lines.Select(item => item.Sku), x => x.At);""",
            map => map.AddListIndex("sku-at", x => x.Lines.Select(item => item.Sku), x => x.At)
        );
        await FollowAsync(
            map => map.Where((key, o) => key.Number == 7 && !o.IsActive),
            """AddIndex("key-isactive", (key, x) => ValueTuple.Create(key.Item2, x.IsActive));""",
            map => map.AddIndex("key-isactive", (key, x) => ValueTuple.Create(key.Item2, x.IsActive))
        );

        await FollowAsync(
            map => map.Where(o => o.Due!.Value.Year == 2026 && o.Status >= Status.Paid).OrderBy(o => o.Status).Take(5),
            """AddIndex("due", x => x.Due!.Value.Year);""",
            map => map.AddIndex("due", x => x.Due!.Value.Year)
        );

        async Task FollowAsync(
            Func<LoomMap<ItemKey, Item>, LoomQuery<Item>> query,
            string advice,
            Action<LoomMap<ItemKey, Item>> paste
        )
        {
            LoomMap<ItemKey, Item> map = store.Map<ItemKey, Item>($"m{advice.Length}");
            Assert.That((await query(map).ExplainAsync()).Advice, Is.EqualTo(advice));

            paste(map);
            await map.PutAsync(("x", 7), new Item());
            QueryExplanation after = await query(map).ExplainAsync();
            Assert.That((after.IndexName, after.Advice), Is.EqualTo((advice.Split('"')[1], (string?)null)));
        }
    }

    private static async Task ReadsAsync(LoomQuery<Item> query, string? index, int atMost)
    {
        QueryExplanation run = await query.ExplainAsync();
        Assert.That(run.IndexName, Is.EqualTo(index), run.ToString());
        Assert.That(run.RecordsRead, Is.InRange(1, atMost), run.ToString());
        Assert.That(run.RunsInStore, Is.True);
    }

    private static async Task<LoomMap<int, Item>> FillAsync()
    {
        LoomMap<int, Item> map = SuiteStore.Open().Map<int, Item>("items");
        map.AddIndex("tenant-at", o => o.Tenant, o => o.At);
        map.AddIndex("tenant-status-at", o => o.Tenant, o => o.Status, o => o.At);
        map.AddIndex("name", o => o.Name);
        map.AddIndex("score", o => o.Score);
        map.AddListIndex("tag-at", o => o.Tags, o => o.At);
        await map.FillAsync(
            Enumerable
                .Range(0, Records)
                .Select(i => new Item
                {
                    Tenant = $"t{i % 4}",
                    Name = $"Name {i}",
                    Count = i,
                    At = Start.AddHours(i),
                    Status = Enum.GetValues<Status>()[i / 4 % 4],
                    Score = i % 100 == 0 ? null : i,
                    Tags = [$"tag{i % 7}", "all"],
                })
        );
        return map;
    }

    private sealed record Row<TState>(TState State, int Number);
}
