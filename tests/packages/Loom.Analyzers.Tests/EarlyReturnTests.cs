using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: a return that would commit half an order does not compile, and both of its fixes run right.</summary>
internal sealed class EarlyReturnTests
{
    private const string Rule = "LOOMTXN003";
    private const string Sell = """t.Put("apple", 4);""";
    private const string Order = """t.Put("order", 1);""";
    private const string EachLine =
        "foreach (string line in lines) { int left = await t.GetAsync<int>(line); if (left == 0)";
    private const string SellLine = "t.Put(line, left - 1);";
    private const string TakeUntilEnough =
        "int wanted = 7; foreach (string line in lines) { wanted -= await t.GetAsync<int>(line); t.Put(line, 0); if (wanted <= 0) return 200; }";

    [TestCase($"{Sell} if (soldOut) return 409; {Order} return 200;")]
    [TestCase(
        "foreach (string line in lines) { if (await t.GetAsync<int>(line) > 0) { t.Put(line, 4); continue; } return 409; } return 200;"
    )]
    [TestCase("foreach (string line in lines) { if (!await Till.TrySellAsync(t, line)) return 409; } return 200;")]
    [TestCase($"{Sell} if (!soldOut) {{ {Order} return 200; }} return 409;")]
    [TestCase($"{Sell} if (!soldOut) {{ {Order} }} else {{ return 409; }} return 200;")]
    [TestCase($"{Sell} switch (lines.Length) {{ case 2: return 409; default: break; }} {Order} return 200;")]
    [TestCase($"try {{ {Sell} int.Parse(lines[0]); {Order} }} catch (FormatException) {{ return 409; }} return 200;")]
    [TestCase($"""{Sell} if (soldOut) return 409; t.Enqueue(store.Jobs("q"), new Item("a", 1)); return 200;""")]
    [TestCase($"""{Sell} if (soldOut) return 409; repository.Save(t, new Item("a", 1)); return 200;""")]
    [TestCase($"""{Sell} if (soldOut) return 409; Till.Note("order"); return 200;""")]
    [TestCase($"{Sell} if (soldOut) return 409; await t.Query(items).ExecuteDeleteAsync(); return 200;")]
    [TestCase($"""{Sell} if (soldOut) return 409 + await t.GetAsync<int>("pear"); {Order} return 200;""")]
    [TestCase($"bool ok = true; {EachLine} {{ ok = false; break; }} {SellLine} }} return ok ? 200 : 409;")]
    [TestCase(
        $"bool ok = true; foreach (string line in lines) {{ int left = await t.GetAsync<int>(line); ok = left > 0; if (!ok) break; {SellLine} }} return ok ? 200 : 409;"
    )]
    [TestCase($"int code = 200; {EachLine} {{ code = 409; break; }} {SellLine} }} return code;")]
    [TestCase(
        $"List<string> errors = []; {EachLine} {{ errors.Add(line); break; }} {SellLine} }} if (errors.Count > 0) return 409; {Order} return 200;"
    )]
    public async Task One_fix_rolls_back_and_the_other_commits(string function)
    {
        Source wrong = Commit(function);

        Assert.That(await wrong.FixAndRunAsync(Rule), Is.EqualTo("409 with 5 apples"));
        Assert.That(await wrong.FixAndRunAsync(Rule, offer: 1), Is.EqualTo("409 with 4 apples"));
    }

    [TestCase($"if (soldOut) return 409; {Sell} {Order} return 200;")]
    [TestCase($"if (soldOut) {{ {Order} return 201; }} {Sell} return 200;")]
    [TestCase($"{Sell} if (soldOut) {{ {Order} }} return 200;")]
    [TestCase($"{Sell} {Order} t.KeepWrites(); if (soldOut) return 201; return 200;")]
    [TestCase($"{Sell} {Order} if (soldOut) {{ t.Rollback(); return 409; }} return 200;")]
    [TestCase($"{Sell} if (soldOut) t.Rollback(); if (soldOut) return 409; return 200;")]
    [TestCase($"{Sell} {Order} return soldOut ? 201 : 200;")]
    [TestCase("""if (!await Till.TrySellAsync(t, "apple")) return 409; return 200;""")]
    [TestCase($"{TakeUntilEnough} if (wanted > 0) {{ t.Rollback(); return 409; }} return 200;")]
    [TestCase($"{Sell} if (soldOut) {{ {Order} return 201; }} else {{ t.Delete(\"order\"); return 200; }}")]
    [TestCase($"{Sell} if (soldOut) throw new Exception(); {Order} return 200;")]
    [TestCase($"foreach (string line in lines) {{ if (line == \"pear\") {{ {Sell} return 200; }} }} return 404;")]
    [TestCase(
        "foreach (string line in lines) { if (line == \"\") return 409; } foreach (string line in lines) { t.Put(line, 1); } return 200;"
    )]
    [TestCase($"""if (!await Till.TrySellAsync(t, "apple")) return 409; {Order} return 200;""")]
    [TestCase($"""bool sold = await Till.TrySellAsync(t, "apple"); if (!sold) return 409; {Order} return 200;""")]
    [TestCase($"try {{ int.Parse(lines[0]); {Sell} {Order} }} catch (FormatException) {{ return 400; }} return 200;")]
    [TestCase($"switch (lines.Length) {{ case 1: {Sell} return 1; case 2: return 2; default: {Order} return 3; }}")]
    [TestCase($"{Sell} bool any = lines.Any(line => {{ return line == \"\"; }}); {Order} return 200;")]
    [TestCase(
        $"if (!Try()) throw new Exception(); return 200; bool Try() {{ {Sell} if (soldOut) return false; {Order} return true; }}"
    )]
    [TestCase($"{Sell} if (soldOut) return Fail(); {Order} return 200; int Fail() {{ t.Rollback(); return 409; }}")]
    [TestCase($"{EachLine} break; {SellLine} }} return 200;")]
    [TestCase(
        $"bool ok = true; {EachLine} {{ ok = false; break; }} {SellLine} }} if (!ok) {{ t.Rollback(); return 409; }} return 200;"
    )]
    [TestCase(
        $"bool ok = true; {EachLine} {{ ok = false; break; }} {SellLine} }} if (ok) return 200; throw new Exception();"
    )]
    [TestCase(
        $"bool found = false; foreach (string line in lines) {{ if (line == \"pear\") {{ {Sell} found = true; break; }} }} return found ? 200 : 404;"
    )]
    [TestCase($"{TakeUntilEnough} t.Rollback(); return 409;")]
    [TestCase($"{TakeUntilEnough} throw new Exception();")]
    public async Task A_function_that_commits_all_or_nothing_compiles(string function) =>
        Assert.That(await Commit(function).ErrorsAsync(), Is.Empty);

    [TestCase("LoomTransaction t", "t", "")]
    [TestCase("", "", "LoomTransaction t = LoomTransaction.Current!;")]
    public async Task A_helper_in_another_file_is_fixed_too(string parameter, string argument, string start)
    {
        string helper =
            $"static class Orders {{ public static int Place({parameter}) {{ {start} {Sell} if (Environment.ProcessId > 0) return 409; {Order} return 200; }} }}";

        Assert.That(
            await Commit($"return Orders.Place({argument});", helper).FixAndRunAsync(Rule),
            Is.EqualTo("409 with 5 apples")
        );
    }

    [TestCase(
        "foreach (string line in lines) { int left = await t.GetAsync<int>(line); if (left == 0) { return 409; } t.Put(line, left - 1); } return 200;"
    )]
    [TestCase(
        "for (int i = 0; i < 2; i++) { if (await t.UpdateAsync<int>(lines[i], n => n - 1) < 0) return 409; } return 200;"
    )]
    public async Task If_a_return_in_a_loop_keeps_its_writes_the_last_return_may_be_the_failure(string function)
    {
        Source wrong = Commit(function);
        Source kept = (await wrong.OffersAsync(Rule))[1];

        Assert.That(await wrong.FixAndRunAsync(Rule), Is.EqualTo("409 with 5 apples"));
        Assert.That(await kept.FixAndRunAsync(Rule, offer: 1), Is.EqualTo("409 with 4 apples"));
    }

    [TestCase($"{Sell} if (soldOut) {{ ROLLBACK return 409; }} return 200;")]
    [TestCase($"{Sell} if (!soldOut) return 200; ROLLBACK return 409;")]
    [TestCase($"{Sell} {Order} switch (lines.Length) {{ case 2: ROLLBACK return 409; default: return 200; }}")]
    [TestCase(
        $"bool ok = true; {EachLine} {{ ok = false; continue; }} {SellLine} }} if (!ok) {{ ROLLBACK return 409; }} return 200;"
    )]
    public async Task A_choice_of_the_result_after_the_last_write_must_say_which_one_is_the_failure(string function)
    {
        Source wrong = Commit(function.Replace("ROLLBACK", "", StringComparison.Ordinal));
        Source right = Commit(function.Replace("ROLLBACK", "t.Rollback();", StringComparison.Ordinal));

        Assert.That((await wrong.ErrorsAsync()).Select(one => one.Id), Is.EqualTo([Rule, Rule]));
        Assert.That(await right.ErrorsAsync(), Is.Empty);
        Assert.That(await right.RunAsync(), Is.EqualTo("409 with 5 apples"));
    }

    [TestCase("Created", 0)]
    [TestCase("Conflict", 2)]
    public async Task A_choice_among_HTTP_results_compiles_if_all_are_successes(string first, int errors)
    {
        const string Results = """
            namespace Microsoft.AspNetCore.Http
            {
                static class Results { public static int Ok() => 200; public static int Created() => 201; public static int Conflict() => 409; }
            }
            """;
        const string Type = "Microsoft.AspNetCore.Http.Results";
        Source source = Commit($"{Sell} if (soldOut) return {Type}.{first}(); return {Type}.Ok();", Results);

        Assert.That(await source.ErrorsAsync(), Has.Length.EqualTo(errors));
    }

    [Test]
    public async Task A_break_that_reports_to_a_variable_outside_the_function_is_fixed_too()
    {
        Source wrong = Stock.Run(
            $"int status = 200; await store.CommitAsync(async t => {{ status = 200; {EachLine} {{ status = 409; break; }} {SellLine} }} }});",
            """$"{status} with {await store.GetAsync<int>("apple")} apples" """
        );

        Assert.That(await wrong.FixAndRunAsync(Rule), Is.EqualTo("409 with 5 apples"));
    }

    [Test]
    public async Task A_loop_that_returns_when_it_has_enough_is_an_error_if_its_failure_commits_too() =>
        Assert.That(await Commit($"{TakeUntilEnough} return 409;").OffersAsync(Rule), Is.Not.Empty);

    [Test]
    public async Task The_completion_of_a_job_is_fixed_with_an_exception()
    {
        Source wrong = Stock.Run(
            $$"""
            JobQueue queue = store.Jobs("orders");
            await queue.EnqueueAsync(new Item("apple", 1));
            TaskCompletionSource<string> outcome = new(TaskCreationOptions.RunContinuationsAsynchronously);
            using CancellationTokenSource stop = new();
            Task worker = queue.RunWorkerAsync(
                async (job, _) =>
                {
                    try { await job.CompleteAsync(t => { {{Sell}} if (soldOut) return; {{Order}} }); outcome.TrySetResult("done"); }
                    catch (InvalidOperationException) { outcome.TrySetResult("failed"); throw; }
                },
                new JobWorkerOptions(),
                stop.Token);
            string status = await outcome.Task;
            await stop.CancelAsync();
            await worker;
            """,
            """status + await store.GetAsync<int>("apple")"""
        );

        Assert.That(await wrong.FixAndRunAsync(Rule), Is.EqualTo("failed5"));
    }

    private static Source Commit(string function, string types = "") =>
        Stock.Run(
            $"int status = await store.CommitAsync(async t => {{ {function} }});",
            """$"{status} with {await store.GetAsync<int>("apple")} apples" """,
            types
        );
}
