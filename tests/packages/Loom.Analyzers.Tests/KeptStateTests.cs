using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: a variable that a failed run of a function would leave to the next one does not compile.</summary>
internal sealed class KeptStateTests
{
    private const string Rule = "LOOMTXN007";

    // The first run finds the key free, and then loses it to another writer.
    private const string Book =
        """bool isFree = await t.GetAsync<int>("other") == 0; await Till.ConflictOnceAsync(t, store); t.Put("tried", 1);""";

    [TestCase("bool result = false;", "if (!isFree) return; result = true;", "result", false)]
    [TestCase("string? result = null;", """if (isFree) result = "mine";""", "result is null", true)]
    [TestCase("int wanted = 7;", "wanted -= 5;", "wanted", 2)]
    [TestCase("int sold = 0;", "foreach (string line in lines) sold++;", "sold", 2)]
    [TestCase("List<string> events = [];", """events.Add("sold");""", "events.Count", 1)]
    [TestCase("HashSet<bool> seen = [];", "seen.Add(isFree);", "seen.Count", 1)]
    [TestCase("bool? result = null;", "result ??= isFree;", "result", false)]
    [TestCase("Shelf totals = new();", "totals.Count += 3;", "totals.Count", 3)]
    public async Task After_the_fix_only_the_last_run_counts(
        string before,
        string function,
        string result,
        object expected
    ) => Assert.That(await Commit(before, function, result).FixAndRunAsync(Rule), Is.EqualTo(expected));

    [Test]
    public async Task The_function_of_an_update_is_fixed_too()
    {
        Source wrong = Stock.Run(
            """bool sold = false; await store.UpdateAsync<int>("apple", left => { if (left == 0) return 0; sold = true; return left - 1; });""",
            "sold"
        );

        Assert.That(await wrong.FixAndRunAsync(Rule), Is.True);
    }

    [Test]
    public async Task The_position_of_a_loop_has_no_fix_and_works_as_a_result()
    {
        const string Step = """t.Put("done", position); int next = position + 1;""";
        Source wrong = Stock.Run(
            $"int position = 0; while (position < 3) await store.CommitAsync(t => {{ {Step} position = next; }});"
        );
        Source right = Stock.Run(
            $"int position = 0; while (position < 3) position = await store.CommitAsync(t => {{ {Step} return next; }});",
            """await store.GetAsync<int>("done")"""
        );

        Assert.That(await wrong.OffersAsync(Rule), Is.Empty);
        Assert.That(await right.ErrorsAsync(), Is.Empty);
        Assert.That(await right.RunAsync(), Is.EqualTo(2));
    }

    [TestCase("bool result = true;", "result = isFree;")]
    [TestCase("bool result = true;", "if (isFree) result = true; else result = false;")]
    [TestCase("bool result = true;", "if (!isFree) { result = false; return; } result = true;")]
    [TestCase("bool result = true;", """(result, _) = (await t.GetAsync<int>("other") == 0, 1);""")]
    [TestCase("bool result = true;", """bool.TryParse($"{isFree}", out result);""")]
    [TestCase("bool result = true;", """await t.UpdateAsync<int>("pear", n => { result = isFree; return n; });""")]
    [TestCase("bool result = false; Guid? id = null;", "id ??= Guid.NewGuid();")]
    [TestCase("bool result = false; int runs = 0;", "Interlocked.Increment(ref runs);")]
    [TestCase("bool result = false; List<int> all = [];", "all.Clear(); all.Add(1);")]
    public async Task A_variable_that_each_run_sets_anew_compiles(string before, string function)
    {
        Source right = Commit(before, function, "result");

        Assert.That(await right.ErrorsAsync(), Is.Empty);
        Assert.That(await right.RunAsync(), Is.False);
    }

    private static Source Commit(string before, string function, string result) =>
        Stock.Run($"{before} await store.CommitAsync(async t => {{ {Book} {function} }});", result);
}
