using System.ComponentModel;
using System.Text.Json.Serialization;
using Loom.Core.Tests.Records;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using NUnit.Framework.Constraints;

namespace Loom.Core.Tests.Shapes;

/// <summary>Loom learns a default without running code on made-up data, and an older record keeps the first one (rule X8).</summary>
[OnEachStore]
internal sealed partial class StoredDefaultTests
{
    private static ContainsConstraint IsRefused(string text) =>
        ErrorCode.IsThrown(LoomErrorCode.ShapeMismatch).And.Message.Contains(text);

    [Test]
    public async Task An_older_record_keeps_the_default_of_the_year_in_which_its_property_came()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Named>("m").PutAsync(1, new("old"));
        await store.Map<int, ThisYear>("m").PutAsync(2, new());
        await store.Map<int, NextYear>("m").PutAsync(3, new());

        foreach (
            LoomMap<int, NextYear> next in (LoomMap<int, NextYear>[])
                [new(store, "m"), new(store, "m", LoomSerializer.Json(DefaultJson.Default.NextYear))]
        )
        {
            Assert.That(await next.Where(one => one.Year == 2027).KeysAsync(), Is.EqualTo([1, 2]));
            Assert.That(await next.SumAsync(one => one.Year - 2027), Is.EqualTo(1));
            Assert.That((await next.GetAsync(1))!.Year, Is.EqualTo(2027));
        }

        await store.Map<int, NextYear>("m").UpdateAsync(1, one => one);
        Assert.That(
            await store.Map<int, ThisYear>("m").Select(one => one.Year).ToListAsync(),
            Is.EqualTo([2027, 2027, 2028])
        );
    }

    [Test]
    public async Task An_older_record_keeps_its_default_in_a_process_that_runs_into_the_next_year()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Named>("m").PutAsync(1, new("old"));
        LoomMap<int, ByCalendar> map = store.Map<int, ByCalendar>("m");
        await map.PutAsync(2, new());

        ByCalendar.YearsPassed.Value = 1;
        await map.PutAsync(3, new());

        Assert.That((await map.ToListAsync()).Select(one => one.Year), Is.EqualTo([2027, 2027, 2028]));
        Assert.That(await map.CountAsync(one => one.Year == 2027), Is.EqualTo(2));
    }

    [Test]
    public async Task A_class_that_has_just_read_takes_the_default_of_another_before_it_writes([Values] bool deletes)
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Named>("m").PutAsync(1, new("old"));
        LoomMap<int, NextYear> late = store.Map<int, NextYear>("m");
        await late.GetAsync(1);
        await store.Map<int, ThisYear>("m").PutAsync(2, new());

        await (
            deletes ? late.Where(one => one.Year == 2028).ExecuteDeleteAsync() : (Task)late.UpdateAsync(1, one => one)
        );

        Assert.That((await store.Map<int, ThisYear>("m").GetAsync(1))?.Year, Is.EqualTo(2027));
    }

    [Test]
    public async Task A_class_that_has_just_read_deletes_no_record_that_it_misreads([Range(0, 2)] int way)
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Named>("m").PutAsync(1, new("old"));
        LoomMap<int, Renamed> late = store.Map<int, Renamed>("m");
        await late.GetAsync(1);
        await store.Map<int, ThisYear>("m").PutAsync(2, new());
        Func<Task>[] deletes =
        [
            () => late.Where(one => one.Since == 0).ExecuteDeleteAsync(),
            () => late.Where(one => one.Since == 0).DeleteInStepsAsync(),
            () => late.UpdateAsync(2, one => one!.Since == 0 ? null : one),
        ];

        await Assert.ThatAsync(() => deletes[way](), IsRefused("Year"));
        Assert.That(await store.Map<int, ThisYear>("m").CountAsync(), Is.EqualTo(2));
    }

    [Test]
    public async Task The_stored_default_also_counts_inside_a_list_and_in_an_older_version()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, List<Named>>("m").PutAsync(1, [new("old")]);
        await store.Map<int, List<ThisYear>>("m").PutAsync(2, []);
        LoomMap<int, int> years = new(store, "m");
        years.SetVersion(2);
        years.ReadVersion(1, LoomSerializer.Json<List<NextYear>>(), old => old[0].Year);

        Assert.That((await store.Map<int, List<NextYear>>("m").GetAsync(1))![0].Year, Is.EqualTo(2027));
        Assert.That(await years.GetAsync(1), Is.EqualTo(2027));
    }

    [Test]
    public async Task An_index_needs_a_declared_default_and_a_declaration_must_agree_with_the_shape()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Named>("m").PutAsync(1, new("old"));
        LoomMap<int, ThisYear> indexed = new(store, "m");
        indexed.AddIndex("year", one => one.Year);
        await Assert.ThatAsync(async () => await indexed.GetAsync(1), IsRefused("[property: DefaultValue(2027)]"));

        await store.Map<int, ThisYear>("m").PutAsync(2, new());
        LoomMap<int, NextYear> late = new(store, "m");
        late.AddIndex("year", one => one.Year);
        await Assert.ThatAsync(async () => await late.GetAsync(1), IsRefused("[property: DefaultValue(2027)]"));
        await Assert.ThatAsync(
            async () => await store.Map<int, Contradicting>("m").GetAsync(1),
            IsRefused("Keep the default 2027")
        );

        LoomMap<int, Declared> declared = new(store, "m");
        await declared.AddIndex("year", one => one.Year).RebuildAsync();
        Assert.That(await declared.Where(one => one.Year == 2027).KeysByIndexAsync("year"), Is.EqualTo([1, 2]));
    }

    [Test]
    public async Task No_constructor_with_parameters_and_no_getter_runs_unless_the_application_calls_it()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Named>("m").PutAsync(1, new("old"));

        await Assert.ThatAsync(
            async () => await store.Map<int, Welcoming>("m").GetAsync(1),
            IsRefused("Welcoming.IsActive")
        );
        LoomMap<int, DeclaredWelcoming> map = new(store, "m");
        await store.CommitAsync(async t => t.Put("active", (await t.GetAsync(map, 1))!.IsActive));
        await Assert.ThatAsync(
            async () =>
                await new LoomMap<int, Welcoming>(
                    store,
                    "m",
                    LoomSerializer.Json(DefaultJson.Default.Welcoming)
                ).GetAsync(1),
            IsRefused("Welcoming.IsActive")
        );

        Assert.That(await map.CountAsync(one => one.IsActive), Is.EqualTo(1));
        Assert.That(Effects.Count, Is.Zero);
    }

    [Test]
    public async Task A_record_that_lacks_a_drawn_value_fails_instead_of_getting_another_in_each_read()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, WithToken> old = new(store, "m");
        await old.PutAsync(1, new());
        await store.Map<int, WithoutToken>("m").PutAsync(2, new("new"));
        await store.PutAsync("k", new Named("old"));
        static Constraint IsUnreadable() =>
            ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord).And.Message.Contains("WithToken.Token");

        await Assert.ThatAsync(async () => await old.GetAsync(2), IsUnreadable());
        await Assert.ThatAsync(async () => await store.GetAsync<WithToken>("k"), IsUnreadable());
        await Assert.ThatAsync(
            async () => await store.GetAsync<WithTypedId>("k"),
            ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord)
        );
        await store.PutAsync("k", new Account(1));
        Assert.That((await store.GetAsync<WithIdFixed>("k"))!.Extra, Is.EqualTo(Guid.Empty));
    }

    [Test]
    public async Task A_rename_under_a_plain_key_is_noticed()
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("k", new Account(100));

        for (int read = 0; read < 2; read++)
        {
            await Assert.ThatAsync(
                async () => await store.GetAsync<Renamed>("k"),
                ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord).And.Message.Contains("[JsonPropertyName]")
            );
        }

        Assert.That((await store.GetAsync<RenamedFixed>("k"))!.Balance, Is.EqualTo(100));
        Assert.That(await store.GetAsync<English>("k"), Is.EqualTo(new English(100)));
        await store.PutAsync("k", new English(5));
        Assert.That(await store.GetAsync<Account>("k"), Is.EqualTo(new Account(5)));
        Assert.That(await store.GetAsync<ReplacedFixed>("k"), Is.EqualTo(new ReplacedFixed(5)));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task An_old_server_in_stage_2_gets_an_error_and_no_short_list()
    {
        await using SuiteStore test = new();
        LoomMap<int, Account> old = new(test.Store, "m");
        LoomIndex index = old.AddIndex("amount", one => one.Amount);
        await old.PutAsync(1, new(5));
        LoomMap<int, Nested> next = new(test.StartProcess().Store, "m");
        next.SetVersion(2);
        next.ReadVersion(1, LoomSerializer.Json<Account>(), account => new(account));

        await next.PutAsync(2, new(new(5)));

        await Assert.ThatAsync(
            () => old.Where(one => one.Amount == 5).ToListAsync(),
            ErrorCode.IsThrown(LoomErrorCode.OutdatedMap)
        );
        await Assert.ThatAsync(
            async () => await old.CountAsync(one => one.Amount == 5),
            ErrorCode.IsThrown(LoomErrorCode.OutdatedMap)
        );
        await Assert.ThatAsync(() => index.RebuildAsync(), ErrorCode.IsThrown(LoomErrorCode.ShapeMismatch));
        Assert.That(await next.CountAsync(one => one.Money!.Amount == 5), Is.EqualTo(2));
    }

    private static class Effects
    {
        public static int Count { get; set; }
    }

    private sealed record Named(string Name);

    private sealed class ThisYear
    {
        public string Name { get; set; } = "";

        public int Year { get; set; } = 2027;
    }

    private sealed class NextYear
    {
        public string Name { get; set; } = "";

        public int Year { get; set; } = 2028;
    }

    private sealed class ByCalendar
    {
        public static readonly AsyncLocal<int> YearsPassed = new();

        public string Name { get; set; } = "";

        public int Year { get; set; } = 2027 + YearsPassed.Value;
    }

    private sealed record Renamed(string Name, int Since);

    private sealed record Declared(string Name, [property: DefaultValue(2027)] int Year = 2028);

    private sealed record Contradicting(string Name, [property: DefaultValue(2028)] int Year);

    private sealed class Welcoming
    {
        public Welcoming(string name)
        {
            Name = name;
            Effects.Count++;
        }

        public string Name { get; }

        public bool IsActive { get; set; } = true;
    }

    private sealed class DeclaredWelcoming
    {
        [JsonInclude]
        private int? invoice;

        public DeclaredWelcoming(string name, int? invoice)
        {
            Name = name;
            this.invoice = invoice;
            Effects.Count++;
        }

        public string Name { get; }

        [DefaultValue(true)]
        public bool IsActive { get; set; } = true;

        public int Number => invoice ??= ++Effects.Count;
    }

    private sealed class WithToken
    {
        public string Name { get; set; } = "";

        public Guid Token { get; set; } = Guid.NewGuid();
    }

    private readonly record struct TicketId(Guid Value);

    private sealed class WithTypedId
    {
        public string Name { get; set; } = "";

        public TicketId Ticket { get; set; } = new(Guid.NewGuid());
    }

    [LoomRemoved("Token")]
    private sealed record WithoutToken(string Name);

    [JsonSerializable(typeof(NextYear))]
    [JsonSerializable(typeof(Welcoming))]
    private sealed partial class DefaultJson : JsonSerializerContext;
}
