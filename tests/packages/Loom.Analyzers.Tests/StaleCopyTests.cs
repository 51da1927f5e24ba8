using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: get, <c>with</c> and put does not compile, and its fix keeps the change of another writer.</summary>
internal sealed class StaleCopyTests
{
    private const string Rule = "LOOMTXN006";
    private const string Read = """Item item = (await items.GetAsync("apple"))!;""";
    private const string All = "List<Item> all = await items.ToListAsync();";
    private const string LoadStep =
        """Shelf shelf = await job.StepAsync("load", async ct => (await shelves.GetAsync("apple", ct))!);""";
    private const string PutEach = "foreach (Item one in sold) await items.PutAsync(one.Id, one);";
    private const string Sold = "item with { Count = item.Count - 1 }";
    private const string Put = $"""await items.PutAsync("apple", {Sold});""";

    [TestCase(Read, Put)]
    [TestCase(Read, $"await items.PutAsync(item.Id, {Sold}, CancellationToken.None);")]
    [TestCase(Read, $"""Item sold = {Sold}; await items.PutAsync("apple", sold);""")]
    [TestCase(Read, $"""await store.CommitAsync(t => t.Put(items, "apple", {Sold}));""")]
    [TestCase(Read, $$"""await store.CommitAsync(t => { t.Put(items, "apple", {{Sold}}); });""")]
    [TestCase(Read, $$"""await store.CommitAsync(async t => { t.Put(items, "apple", {{Sold}}); });""")]
    [TestCase("""Item item = await items.GetAsync("apple") ?? new Item("apple", 0);""", Put)]
    [TestCase("""if (await items.GetAsync("apple") is not { } item) return 0;""", Put)]
    [TestCase("""Item item = (await items.GetRecordAsync("apple"))!.Value;""", Put)]
    [TestCase(
        "Item item = await items.Where(one => one.Count > 0).FirstAsync();",
        $"await items.PutAsync(item.Id, {Sold});"
    )]
    [TestCase(
        "List<Item> all = await items.ToListAsync();",
        $"foreach (Item item in all) await items.PutAsync(item.Id, {Sold});"
    )]
    public async Task After_the_fix_both_changes_count(string read, string put)
    {
        Source wrong = Stock.Run(
            $$"""
            {{read}}
            await items.UpdateAsync("apple", old => old! with { Count = old.Count + 10 });
            {{put}}
            """,
            """(await items.GetAsync("apple"))!.Count"""
        );

        Assert.That(await wrong.FixAndRunAsync(Rule), Is.EqualTo(14));
    }

    [Test]
    public async Task A_plain_key_is_fixed_too()
    {
        Source wrong = Stock.Run(
            $$"""
            Item item = (await store.GetAsync<Item>("item"))!;
            await store.UpdateAsync<Item>("item", old => old! with { Count = old.Count + 10 });
            await store.PutAsync("item", {{Sold}});
            """,
            """(await store.GetAsync<Item>("item"))!.Count"""
        );

        Assert.That(await wrong.FixAndRunAsync(Rule), Is.EqualTo(14));
    }

    [TestCase($"""Item item = (await repository.FindAsync("apple"))!; await repository.SaveAsync({Sold});""")]
    [TestCase(
        $"""Item item = (await repository.FindAsync("apple"))!; await store.CommitAsync(t => repository.Save(t, {Sold}));"""
    )]
    [TestCase($"""{Read} await items.PutAsync("apple", item.Sold());""")]
    [TestCase($"""{Read} item = {Sold}; await items.PutAsync("apple", item);""")]
    [TestCase($"""{Read} await items.PutAsync("apple", {Sold}, TimeSpan.FromDays(1));""")]
    [TestCase($$"""{{Read}} int left = item.Count - 1; await items.PutAsync("apple", item with { Count = left });""")]
    [TestCase(
        "await foreach (var one in items.WithKeys()) await items.PutAsync(one.Key, one.Value with { Count = 0 });"
    )]
    [TestCase($"{All} await Task.WhenAll(all.Select(item => items.PutAsync(item.Id, {Sold})));")]
    [TestCase($"{All} foreach (Item one in all.Select(item => {Sold})) await items.PutAsync(one.Id, one);")]
    [TestCase($"{All} foreach (Item one in all.ConvertAll(item => {Sold})) await items.PutAsync(one.Id, one);")]
    [TestCase($"{All} await Parallel.ForEachAsync(all, async (item, _) => await items.PutAsync(item.Id, {Sold}));")]
    [TestCase(
        $$"""async Task RunAsync(WorkflowContext job) { {{LoadStep}} await job.StepAsync("save", ct => shelves.PutAsync("apple", shelf, ct)); }"""
    )]
    [TestCase(
        $$"""async Task RunAsync(WorkflowContext job) { {{LoadStep}} await job.StepAsync("save", shelf, (input, _) => SaveAsync(input)); } Task SaveAsync(Shelf one) => shelves.PutAsync("apple", one);"""
    )]
    [TestCase($"{All} Item[] sold = [.. all.Select(item => {Sold})]; {PutEach}")]
    [TestCase($"{All} var sold = from item in all select {Sold}; {PutEach}")]
    [TestCase($"""{Read} await items.UpdateAsync("apple", _ => {Sold});""")]
    [TestCase(
        """Shelf shelf = await shelves.GetAsync("pear") ?? new(); shelf.Count++; await shelves.PutAsync("pear", shelf);"""
    )]
    [TestCase(
        """Shelf? shelf = await shelves.GetAsync("pear"); shelf ??= new(); shelf.Count++; await shelves.PutAsync("pear", shelf);"""
    )]
    [TestCase(
        """async Task RunAsync(WorkflowContext job, string key) { Shelf? shelf = await job.StepAsync("load", key, (id, ct) => shelves.GetAsync(id, ct)); await job.StepAsync("save", shelf!, async (input, _) => job.CommitWithStep(t => t.Put(shelves, key, input))); }"""
    )]
    public async Task Where_no_fix_is_safe_the_error_points_to_UpdateAsync(string code)
    {
        Source wrong = Stock.Run(code);

        Assert.That(await wrong.OffersAsync(Rule), Is.Empty);
        Assert.That($"{(await wrong.ErrorsAsync())[0]}", Does.Contain("Use UpdateAsync"));
    }

    [TestCase($"""{Read} await archive.PutAsync("apple", {Sold});""")]
    [TestCase($$"""{{Read}} await items.PutAsync("pear", item with { Id = "pear" });""")]
    [TestCase($$"""{{Read}} await repository.SaveAsync(item with { Id = "pear" });""")]
    [TestCase($$"""{{Read}} Item clone = item with { Id = "pear" }; await items.PutAsync(clone.Id, clone);""")]
    [TestCase($"""Item item = new("apple", 5); {Put}""")]
    [TestCase($"""{Read} item = new("apple", 5); {Put}""")]
    [TestCase($$"""await store.CommitAsync(async t => { {{Read}} t.Put(items, "apple", {{Sold}}); });""")]
    [TestCase(
        $$"""await store.CommitAsync(async t => { Item item = (await repository.FindAsync("apple"))!; repository.Save(t, {{Sold}}); });"""
    )]
    [TestCase(
        $$"""{{Read}} await store.CommitAsync(async t => { if (await t.GetAsync(items, "apple") == item) t.Put(items, "apple", {{Sold}}); });"""
    )]
    [TestCase(
        """var shown = (await items.GetRecordAsync("apple"))!; _ = await items.PutIfUnchangedAsync("apple", shown.Value with { Count = 4 }, shown.Revision);"""
    )]
    [TestCase(
        $"""await using LockHandle hold = await new LoomLock(store, "l").AcquireAsync(); {Read} await items.WithFence(hold.Fenced).PutAsync("apple", {Sold});"""
    )]
    [TestCase($"{All} await Task.WhenAll(all.Select(item => archive.PutAsync(item.Id, {Sold})));")]
    [TestCase(
        $$"""await store.CommitAsync(async t => { {{All}} all.ForEach(item => t.Put(items, item.Id, {{Sold}})); });"""
    )]
    [TestCase(
        $$"""async Task RunAsync(WorkflowContext job) { {{LoadStep}} await job.StepAsync("copy", ct => shelves.PutAsync("pear", shelf, ct)); }"""
    )]
    [TestCase(
        """Shelf? shelf = await shelves.GetAsync("pear"); if (shelf is null) { shelf = new(); await shelves.PutAsync("pear", shelf); }"""
    )]
    [TestCase(
        """await store.CommitAsync(async t => { Shelf shelf = await t.GetAsync(shelves, "pear") ?? new(); shelf.Count++; t.Put(shelves, "pear", shelf); });"""
    )]
    public async Task A_copy_that_undoes_no_change_compiles(string code) =>
        Assert.That(await Stock.Run(code).ErrorsAsync(), Is.Empty);

    [Test]
    public async Task A_conditional_put_must_look_at_its_result()
    {
        const string Start =
            """var shown = (await items.GetRecordAsync("apple"))!; await items.DeleteAsync("apple");""";
        const string Try = """await items.PutIfUnchangedAsync("apple", shown.Value.Sold(), shown.Revision)""";
        Source right = Stock.Run($"{Start} if ({Try} is null) return 409;");

        Assert.That(
            (await Stock.Run($"{Start} {Try};").ErrorsAsync()).Select(one => one.Id),
            Is.EqualTo(["LOOMTXN008"])
        );
        Assert.That(await right.ErrorsAsync(), Is.Empty);
        Assert.That(await right.RunAsync(), Is.EqualTo(409));
    }
}
