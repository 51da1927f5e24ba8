using Loom.Analyzers.Tests.Support;
using Microsoft.CodeAnalysis;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: a function that changes a record as with EF Core, and writes nothing, does not compile.</summary>
internal sealed class ForgottenPutTests
{
    private const string Types = """
        class Customer
        {
            public int Visits { get; set; }
            public List<string> Tags { get; } = [];
            [System.Text.Json.Serialization.JsonIgnore] private int? twice;
            public Customer Copy => new() { Visits = Visits };
            public void Visit() => Visits++;
            public bool TryVisit() => ++Visits > 0;
            public int Twice() => twice ??= 2 * Visits;
            public static void Apply(Customer customer) => customer.Visit();
            public static async Task<Customer> LoadAsync(LoomTransaction t) => (await t.GetAsync<Customer>("ann"))!;
            public static async Task HandleAsync(LoomTransaction t) => (await LoadAsync(t)).Visits++;
            public static void Save(Customer customer) => LoomTransaction.Current!.Put("ann", customer);
        }
        """;

    [TestCase("ann!.Visits++;")]
    [TestCase("ann!.Visits = 1;")]
    [TestCase("ann!.Visit();")]
    [TestCase("ann?.Visit();")]
    [TestCase("_ = ann!.TryVisit();")]
    [TestCase("Customer.Apply(ann!);")]
    [TestCase("await Customer.HandleAsync(t);")]
    [TestCase("(await Customer.LoadAsync(t)).Visits++;")]
    [TestCase("(ann!.Visits, _) = (1, 2);")]
    [TestCase("""var tags = ann!.Tags; tags.Add("new");""")]
    [TestCase("""if (await t.GetAsync<Customer>("ann") is { } found) { found.Visits = 1; }""")]
    [TestCase("""(await t.GetAsync<Customer>("ann") ?? throw new KeyNotFoundException()).Visits = 1;""")]
    [TestCase("""(await t.GetRecordAsync<Customer>("ann"))!.Value.Visits = 1;""")]
    [TestCase("ann?.Visits += 1;")]
    [TestCase("""(await t.GetAsync<Customer>("ann"))!.Visits++;""")]
    [TestCase("""(await t.GetAsync<Customer>("ann"))!.Visit();""")]
    [TestCase("""ann!.Tags.Add("new"); ann.Visits += 1;""")]
    public async Task After_the_advice_the_change_is_stored(string change)
    {
        Assert.That(
            (await Commit(change).ErrorsAsync()).Select(one => (one.Id, one.Severity)),
            Is.EqualTo([("LOOMTXN002", DiagnosticSeverity.Error)])
        );

        Source right = Commit($"""{change} t.Put("ann", ann);""");
        Assert.That(await right.ErrorsAsync(), Is.Empty);
        Assert.That(await right.RunAsync(), Is.EqualTo(1));
    }

    [TestCase("ann!.Visits++; t.Rollback();")]
    [TestCase("int visits = ann!.Visits; visits++;")]
    [TestCase("ann!.Copy.Visit();")]
    [TestCase("_ = ann!.Twice();")]
    [TestCase("IList<string> tags = ann!.Tags.ToList(); tags.Clear();")]
    [TestCase("Action<Customer>[] saves = [Customer.Save]; ann!.Visit(); saves[0](ann);")]
    [TestCase("""new Customer { Visits = (await t.GetAsync<Customer>("ann"))!.Visits }.Visit();""")]
    [TestCase("""ann!.Visits--; if (ann.Visits < 0) { return; } t.Put("ann", ann);""")]
    [TestCase("ann!.Visit(); Customer.Save(ann);")]
    public async Task A_function_that_only_reads_or_may_write_gets_none(string code) =>
        Assert.That(await Commit(code).ErrorsAsync(), Is.Empty);

    [TestCase("foreach (Customer ann in await t.Query(map).ToListAsync()) { ann.Visits++; PUT }")]
    [TestCase("await foreach (var ann in t.Query(map).Where(one => one.Visits == 0)) { ann.Visit(); PUT }")]
    [TestCase("var all = await t.Query(map).ToListAsync(); foreach (var ann in all) { ann.Visits++; PUT }")]
    [TestCase("var ann = await t.Query(map).FirstOrDefaultAsync(); ann!.Visits++; PUT")]
    [TestCase("""(await t.Query(map).FirstAsync()).Visits++; var ann = await t.GetAsync(map, "ann"); PUT""")]
    [TestCase("await foreach (var one in t.Query(map).WithKeys()) { one.Value.Visits++; var ann = one.Value; PUT }")]
    [TestCase("(await t.Query(map).ToListAsync()).ForEach(ann => { ann.Visits++; PUT });")]
    [TestCase("foreach (var (i, ann) in (await t.Query(map).ToListAsync()).Index()) { ann.Visits = i + 1; PUT }")]
    [TestCase("var all = await t.Query(map).ToListAsync(); all[^1].Visits++; var ann = all[0]; PUT")]
    [TestCase(
        "if ((await t.Query(map).ToDictionaryAsync(x => x.Visits)).TryGetValue(0, out var ann)) { ann.Visit(); PUT }"
    )]
    [TestCase("""var ann = await map.GetAsync("ann"); ann!.Visits++; PUT""")]
    [TestCase("var ann = await map.FirstAsync(); ann.Visits++; PUT")]
    [TestCase("var all = await t.Query(map).ToListAsync(); all[0].Visits++; var ann = all[0]; PUT")]
    public async Task After_the_advice_the_change_of_a_result_of_a_query_is_stored(string code)
    {
        Source wrong = Query(code.Replace("PUT", "", StringComparison.Ordinal));
        Assert.That((await wrong.ErrorsAsync()).Select(one => one.Id), Is.EqualTo(["LOOMTXN002"]));

        Source right = Query(code.Replace("PUT", """t.Put(map, "ann", ann!);""", StringComparison.Ordinal));
        Assert.That(await right.ErrorsAsync(), Is.Empty);
        Assert.That(await right.RunAsync(), Is.EqualTo(1));
    }

    [TestCase("var all = await t.Query(map).ToListAsync(); all.Reverse();")]
    [TestCase("foreach (var copy in (await t.Query(map).ToListAsync()).Select(one => one.Copy)) { copy.Visit(); }")]
    [TestCase("var tags = await t.Query(map).Select(one => one.Tags).FirstAsync(); tags.Clear();")]
    [TestCase(
        "var all = await t.Query(map).ToListAsync(); foreach (var ann in all) { ann.Visit(); Customer.Save(ann); }"
    )]
    [TestCase("var ann = await t.Query(map).FirstAsync(); ann.Visit(); await t.Query(map).ExecuteDeleteAsync();")]
    public async Task A_function_that_changes_no_record_of_its_query_or_may_write_gets_none(string code) =>
        Assert.That(await Query(code).ErrorsAsync(), Is.Empty);

    private static Source Query(string code) =>
        new(
            $$"""
            LoomMap<string, Customer> map = store.Map<string, Customer>("customers");
            await map.PutAsync("ann", new Customer());
            await store.CommitAsync(async t => { {{code}} });
            return (await map.GetAsync("ann"))!.Visits;
            """,
            Types
        );

    private static Source Commit(string code) =>
        new(
            $$"""
            await store.PutAsync("ann", new Customer());
            await store.CommitAsync(async t => { Customer? ann = await t.GetAsync<Customer>("ann"); {{code}} });
            Customer stored = (await store.GetAsync<Customer>("ann"))!;
            return Math.Max(stored.Visits, stored.Tags.Count);
            """,
            Types
        );
}
