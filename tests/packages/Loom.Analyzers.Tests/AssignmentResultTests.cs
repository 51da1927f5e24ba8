using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: an update whose assignment would replace the record does not compile, and its fix keeps the record.</summary>
internal sealed class AssignmentResultTests
{
    private const string Rule = "LOOMTXN005";
    private const string Read = """(await shelves.GetAsync("apple")) is { Count: 5, Draft: not null }""";

    [TestCase("""await shelves.UpdateInStepsAsync(s => s.Draft = new Shelf(), name: "draft");""")]
    [TestCase(
        """await shelves.Where(s => s.Count > 0).UpdateInStepsAsync((key, s) => s.Draft ??= new(), name: "draft");"""
    )]
    [TestCase("""await shelves.UpdateAsync("apple", s => s!.Draft = new Shelf());""")]
    [TestCase("""await shelves.UpdateAsync("apple", s => s?.Draft = new Shelf());""")]
    [TestCase("""await shelves.UpdateAsync("apple", s => { return s!.Draft = new Shelf(); });""")]
    [TestCase("""await shelves.UpdateAsync("apple", Add); static Shelf? Add(Shelf? s) => s!.Draft = new Shelf();""")]
    [TestCase("""await store.CommitAsync(t => t.UpdateAsync(shelves, "apple", s => s!.Draft = new Shelf()));""")]
    public async Task After_the_fix_the_record_has_its_draft(string update) =>
        Assert.That(await Stock.Run(update, Read).FixAndRunAsync(Rule), Is.True);

    [Test]
    public async Task An_assignment_of_null_no_longer_deletes_a_plain_key()
    {
        Source wrong = Stock.Run(
            """await store.UpdateAsync<Shelf>("shelf", s => s!.Draft = null);""",
            """(await store.GetAsync<Shelf>("shelf"))?.Count"""
        );

        Assert.That(await wrong.FixAndRunAsync(Rule), Is.EqualTo(5));
    }

    [TestCase("count++", 6)]
    [TestCase("count--", 4)]
    public async Task After_the_fix_a_postfix_operator_changes_the_number(string change, int expected)
    {
        Source wrong = Stock.Run(
            $"""await store.UpdateAsync<int>("apple", count => {change});""",
            """await store.GetAsync<int>("apple")"""
        );

        Assert.That(await wrong.FixAndRunAsync(Rule), Is.EqualTo(expected));
    }

    [TestCase("""await store.UpdateAsync<int>("apple", count => count < 9 ? count++ : count);""")]
    [TestCase("""await store.UpdateAsync<int>("apple", count => count switch { 9 => 0, _ => count++ });""")]
    [TestCase("""await items.UpdateInStepsAsync(item => { item = item.Sold(); }, name: "sell");""")]
    public async Task An_update_that_would_change_nothing_is_an_error(string update) =>
        Assert.That((await Stock.Run(update).ErrorsAsync()).Select(one => one.Id), Is.EqualTo([Rule]));

    [TestCase("""await store.UpdateAsync<int>("apple", count => ++count);""")]
    [TestCase("""await shelves.UpdateInStepsAsync(s => s.Count++, name: "more");""")]
    [TestCase("""await shelves.UpdateInStepsAsync(s => s.Count = 3, name: "three");""")]
    [TestCase("""await shelves.UpdateAsync("apple", s => s ??= new Shelf());""")]
    [TestCase("""await shelves.UpdateAsync("apple", s => s!.Draft);""")]
    [TestCase("""Shelf? last; await shelves.UpdateAsync("apple", s => last = new Shelf());""")]
    [TestCase("""await store.UpdateAsync<int>("apple", count => count += 1);""")]
    public async Task Any_other_update_compiles(string update) =>
        Assert.That(await Stock.Run(update).ErrorsAsync(), Is.Empty);
}
