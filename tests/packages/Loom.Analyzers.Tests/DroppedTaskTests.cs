using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: a task that a transaction's function does not await is an error, and right code has none.</summary>
internal sealed class DroppedTaskTests
{
    private const string Bank = """
        static class Bank
        {
            public static async Task DebitAsync(LoomTransaction t, string key)
            {
                await Task.Yield();
                await t.UpdateAsync<int>(key, balance => balance - 40);
            }

            public static Task PublishAsync(string key) => DebitAsync(LoomTransaction.Current!, key);

            public static async void Publish(string key) => await PublishAsync(key);

            public static void Announce(string key) => _ = PublishAsync(key);

            public static void Log() => _ = Task.Delay(1);
        }
        """;

    [TestCase(
        "keys.ForEach(async key => await Bank.DebitAsync(t, key));",
        "foreach (string key in keys) { await Bank.DebitAsync(t, key); }"
    )]
    [TestCase(
        "keys.ForEach(key => Bank.DebitAsync(t, key));",
        "foreach (string key in keys) { await Bank.DebitAsync(t, key); }"
    )]
    [TestCase("keys.ForEach(Bank.Publish);", "foreach (string key in keys) { await Bank.PublishAsync(key); }")]
    [TestCase("""Bank.Announce("ann");""", """Bank.Log(); await Bank.PublishAsync("ann");""")]
    [TestCase("""Bank.Publish("ann");""", """await Bank.PublishAsync("ann");""")]
    [TestCase("""Bank.DebitAsync(t, "ann");""", """await Bank.DebitAsync(t, "ann");""")]
    [TestCase("""_ = Bank.PublishAsync("ann");""", """await Bank.PublishAsync("ann");""")]
    [TestCase(
        """Task debit = Bank.DebitAsync(t, "ann");""",
        """Task debit = Bank.DebitAsync(t, "ann"); await debit;"""
    )]
    [TestCase("""_ = Task.Run(() => t.Put("ann", -40));""", """await Task.Run(() => t.Put("ann", -40));""")]
    [TestCase(
        """_ = Task.Run(() => Bank.DebitAsync(t, "ann"));""",
        """await Task.Run(() => Bank.DebitAsync(t, "ann"));"""
    )]
    [TestCase(
        "var all = keys.Select(async key => await Bank.DebitAsync(t, key)).ToList();",
        "var all = keys.Select(async key => await Bank.DebitAsync(t, key)).ToList(); await Task.WhenAll(all);"
    )]
    [TestCase(
        """Debit(); async void Debit() => await Bank.DebitAsync(t, "ann");""",
        """await Debit(); async Task Debit() => await Bank.DebitAsync(t, "ann");"""
    )]
    [TestCase(
        """Action debit = async () => await Bank.DebitAsync(t, "ann"); debit();""",
        """Func<Task> debit = async () => await Bank.DebitAsync(t, "ann"); await debit();"""
    )]
    [TestCase(
        """await Task.Factory.StartNew(() => Bank.DebitAsync(t, "ann"));""",
        """await Task.Factory.StartNew(() => Bank.DebitAsync(t, "ann")).Unwrap();"""
    )]
    public async Task After_the_advice_the_transfer_is_whole(string wrong, string advised)
    {
        Assert.That((await Transfer(wrong).ErrorsAsync()).Select(one => one.Id), Is.EqualTo(["LOOMTXN001"]));

        Source right = Transfer(advised);
        Assert.That(await right.ErrorsAsync(), Is.Empty);
        Assert.That(await right.RunAsync(), Is.EqualTo((-40, 40)));
    }

    [TestCase("""class A { void Pay(LoomTransaction t) => Bank.DebitAsync(t, "ann"); }""")]
    [TestCase(
        """class A { async void Pay(LoomTransaction t) => await Bank.DebitAsync(t, "ann"); void B(LoomTransaction t) => Pay(t); }"""
    )]
    [TestCase("""class A(LoomTransaction t) { void Pay() => Bank.DebitAsync(t, "ann"); }""")]
    [TestCase("""class A { Task Pay(JobContext job) => job.CompleteAsync(t => { Bank.DebitAsync(t, "ann"); }); }""")]
    [TestCase("""class A { Task Pay(ILoomStore store) => store.CommitAsync(async t => Bank.DebitAsync(t, "ann")); }""")]
    [TestCase("""class A { Action<LoomTransaction> pay = async t => await Bank.DebitAsync(t, "ann"); }""")]
    [TestCase(
        """class A { void Pay(LoomTransaction t) { Inner(t); void Inner(LoomTransaction u) => Bank.DebitAsync(u, "ann"); } }"""
    )]
    public async Task Each_function_that_gets_a_transaction_is_checked_once(string type) =>
        Assert.That(await new Source("", Bank + type).ErrorsAsync(), Has.Length.EqualTo(1));

    [Test]
    public async Task Right_code_has_no_error()
    {
        Source source = new(
            """
            LoomMap<int, int> map = store.Map<int, int>("m");
            string[] keys = ["a", "b"];
            _ = Task.Run(() => Bank.PublishAsync("outside"));
            await store.CommitAsync(t => Bank.DebitAsync(t, "a"));
            await store.CommitAsync(t => Task.WhenAll(keys.Select(key => Bank.DebitAsync(t, key))));
            await store.CommitAsync(t => { _ = t.UpdateAsync<int>("n", n => n + 1); t.Query(map).ExecuteDeleteAsync(); });
            await store.CommitAsync(t => t.Put("n", t.GetAsync<int>("n").Result + t.GetAsync<int>("m").AsTask().GetAwaiter().GetResult()));
            await store.CommitAsync(async t =>
            {
                ValueTask<int> first = t.GetAsync<int>("a");
                Task<int> second = t.GetAsync<int>("b").AsTask();
                if (await first > 0) { t.Put("c", await second.ConfigureAwait(false)); }
                List<Task> all = [];
                foreach (string key in keys) { all.Add(Bank.DebitAsync(t, key)); }
                foreach (Task one in all) { await one; }
                Dictionary<string, Task<int>> byKey = keys.ToDictionary(key => key, key => t.GetAsync<int>(key).AsTask());
                await Task.WhenAll(byKey.Values);
                (Task left, Task right) = (Bank.DebitAsync(t, "l"), Bank.DebitAsync(t, "r"));
                await Task.WhenAll(left, right);
                await Parallel.ForEachAsync(keys, async (key, _) => await Bank.DebitAsync(t, key));
                await (keys.Length > 1 ? Bank.DebitAsync(t, "a") : Task.CompletedTask).WaitAsync(TimeSpan.FromSeconds(1));
                await foreach (var record in t.Query(map).WithKeys()) { t.Delete(map, record.Key); }
                Func<Task>? hook = null;
                await (hook?.Invoke() ?? Task.CompletedTask);
            });
            """,
            Bank
        );

        Assert.That(await source.ErrorsAsync(), Is.Empty);
    }

    private static Source Transfer(string debit) =>
        new(
            $$"""
            List<string> keys = ["ann"];
            await store.CommitAsync(async t => { t.Put("bob", 40); {{debit}} });
            return (await store.GetAsync<int>("ann"), await store.GetAsync<int>("bob"));
            """,
            Bank
        );
}
