using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: a function that changes an object from outside does not compile, and its fix counts a sale once.</summary>
internal sealed class OutsideObjectTests
{
    private const string Rule = "LOOMTXN004";
    private const string Read = """Shelf shelf = (await shelves.GetAsync("apple"))!;""";
    private const string Put = """t.Put(shelves, "apple", shelf);""";
    private const string Count = """(await shelves.GetAsync("apple"))!.Count""";

    [TestCase(Read, $"shelf.Count--; {Put}")]
    [TestCase(Read, $"shelf.Count = shelf.Count - 1; {Put}")]
    [TestCase(Read, $"shelf.Count = 4; {Put}")]
    [TestCase(Read, $"shelf.Sell(); {Put}")]
    [TestCase(Read, $"Till.Sell(shelf); {Put}")]
    [TestCase(Read, """Shelf same = shelf; same.Count--; t.Put(shelves, "apple", same);""")]
    [TestCase(
        """Shelf? shelf = await shelves.GetAsync("apple"); if (shelf is null) return 0;""",
        $"shelf.Count--; {Put}"
    )]
    [TestCase(
        "List<Shelf> all = await shelves.ToListAsync();",
        $"foreach (Shelf shelf in all) {{ shelf.Count--; {Put} }}"
    )]
    [TestCase("Shelf shelf = new() { Count = 5 };", $"shelf.Count -= 1; {Put}")]
    [TestCase(Read, """shelf.Count--; await t.UpdateAsync(shelves, "apple", _ => shelf);""")]
    public async Task After_the_fix_a_conflict_does_not_repeat_the_change(string before, string function) =>
        Assert.That(await Commit(before, function).FixAndRunAsync(Rule), Is.EqualTo(4));

    [Test]
    public async Task The_fix_makes_a_function_async_and_works_for_a_plain_key()
    {
        Source wrong = Stock.Run(
            """
            Shelf shelf = (await store.GetAsync<Shelf>("shelf"))!;
            await store.UpdateAsync<Shelf>("shelf", old => { old!.Count += 10; return old; });
            await store.CommitAsync(t => { shelf.Count--; t.Put("shelf", shelf); });
            """,
            """(await store.GetAsync<Shelf>("shelf"))!.Count"""
        );

        Assert.That(await wrong.FixAndRunAsync(Rule), Is.EqualTo(14));
    }

    [Test]
    public async Task A_number_from_outside_is_fixed_too()
    {
        Source wrong = Stock.Run(
            """
            int left = await store.GetAsync<int>("apple");
            await store.CommitAsync(async t => { await Till.ConflictOnceAsync(t, store); left--; t.Put("apple", left); });
            """,
            """await store.GetAsync<int>("apple")"""
        );

        Assert.That(await wrong.FixAndRunAsync(Rule), Is.EqualTo(4));
    }

    [Test]
    public async Task A_parameter_that_each_run_changes_further_is_an_error_without_a_fix()
    {
        Source wrong = Stock.Run(
            $$"""Task SellAsync(Shelf shelf) => store.CommitAsync(t => { shelf.Notes.Add("sold"); {{Put}} });"""
        );

        Assert.That(await wrong.OffersAsync(Rule), Is.Empty);
    }

    [TestCase($$"""{{Read}} await shelves.UpdateAsync("apple", _ => { shelf.Count--; return shelf; });""")]
    [TestCase($$"""{{Read}} await store.UpdateAsync<Shelf>("shelf", _ => { shelf.Sell(); return shelf; });""")]
    [TestCase(
        $$"""List<Shelf> all = await shelves.ToListAsync(); await store.CommitAsync(t => all.ForEach(shelf => { shelf.Count--; {{Put}} }));"""
    )]
    public async Task An_update_and_a_lambda_are_checked_too(string code) =>
        Assert.That((await Stock.Run(code).ErrorsAsync()).Select(one => one.Id), Is.EqualTo([Rule]));

    [TestCase($"""{Read} shelf.Count--; await shelves.UpdateAsync("apple", _ => shelf);""")]
    [TestCase("""int sold = 0; await shelves.UpdateAsync("apple", s => { sold = s!.Count--; return s; });""")]
    [TestCase(
        """Shelf edit = new(); await shelves.UpdateAsync("apple", s => { edit.Count = s!.Count; return edit; });"""
    )]
    public async Task An_update_that_is_safe_to_repeat_compiles(string code) =>
        Assert.That(await Stock.Run(code).ErrorsAsync(), Is.Empty);

    [TestCase("", $"{Read} shelf.Count--; {Put}")]
    [TestCase("Shelf? shelf = null;", $"""shelf = await t.GetAsync(shelves, "apple"); shelf!.Count--; {Put}""")]
    [TestCase("Shelf shelf = new();", $"""shelf.Count = await t.GetAsync<int>("apple") - 1; {Put}""")]
    [TestCase("Shelf shelf = new();", $"""shelf.Count = 0; foreach (string line in lines) shelf.Count += 2; {Put}""")]
    [TestCase("Shelf shelf = new() { Count = 4 };", $"""shelf.Notes.Clear(); shelf.Notes.Add("new"); {Put}""")]
    [TestCase(
        "Shelf shelf = new() { Count = 4 }; int runs = 0;",
        $"""Interlocked.Increment(ref runs); t.Put("runs", runs); {Put}"""
    )]
    [TestCase(Read, """t.Put(shelves, "apple", new Shelf { Count = shelf.Count - 1 });""")]
    [TestCase("Shelf model = new() { Count = 5 };", $"Shelf shelf = model.Copy(); shelf.Count--; {Put}")]
    [TestCase(
        "List<string> notes = []; Shelf shelf = new() { Count = 4 };",
        $"""List<string> own = notes.ToList(); own.Add("sold"); t.Put("notes", own); {Put}"""
    )]
    [TestCase(
        "List<string> keys = await shelves.WithKeys().Select(one => one.Key).ToListAsync();",
        $"foreach (string key in keys) {{ Shelf shelf = (await t.GetAsync(shelves, key))!; shelf.Count--; {Put} }}"
    )]
    public async Task A_function_that_is_safe_to_repeat_compiles(string before, string function)
    {
        Source right = Commit(before, function);

        Assert.That(await right.ErrorsAsync(), Is.Empty);
        Assert.That(await right.RunAsync(), Is.EqualTo(4));
    }

    private static Source Commit(string before, string function) =>
        Stock.Run(
            $$"""
            {{before}}
            await store.CommitAsync(async t => { await Till.ConflictOnceAsync(t, store); {{function}} });
            """,
            Count
        );
}
