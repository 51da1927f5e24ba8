using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: a step and its undo see the values that the workflow had when it called the step.</summary>
internal sealed class InputTests
{
    [TestCase(
        "error 15",
        """string id = "a"; await job.StepAsync("add", _ => shop.DoAsync(id), undo: (added, _) => shop.DoAsync($"undo {added} {id}")); id = "b"; throw new JobFailedException("undo");""",
        "start => Dead: a, undo a a"
    )]
    [TestCase(
        "error 15",
        """List<string> cart = ["a"]; await job.StepAsync("add", _ => shop.DoAsync("add"), undo: _ => shop.DoAsync(string.Concat(cart))); cart.Add("b"); throw new JobFailedException("undo");""",
        "start => Dead: add, a"
    )]
    [TestCase(
        "error 15",
        """int sum = 0; for (int i = 1; i < 3; i++) { sum += i; await job.StepAsync($"{i}", _ => Task.CompletedTask, undo: _ => shop.DoAsync($"{i} {sum}")); } throw new JobFailedException("undo");""",
        "start => Dead: 2 3, 1 1"
    )]
    [TestCase(
        "error 15",
        """int n = 0; foreach (string item in order.Items) { n++; await job.StepAsync(item, item, (one, _) => Task.CompletedTask, undo: (one, _) => shop.DoAsync(one + n)); } throw new JobFailedException("undo");""",
        "start => Dead: c3, b2, a1"
    )]
    [TestCase(
        "error 15",
        """for (int i = 0; i < 2; i++) { await job.StepAsync($"{i}", i, (n, _) => Task.CompletedTask, undo: (n, _) => shop.DoAsync($"{i}")); } throw new JobFailedException("undo");""",
        "start => Dead: 1, 0"
    )]
    [TestCase(
        "error 15",
        """Mail mail = new() { To = "a" }; await SendAsync(); mail.To = "b"; throw new JobFailedException("undo"); Task SendAsync() => job.StepAsync("send", _ => Task.CompletedTask, undo: _ => shop.DoAsync(mail.To));""",
        "start => Dead: a"
    )]
    [TestCase(
        "error 15",
        """List<Message> all = []; job.OnSignal<Message>(all.Add); await job.WaitUntilAsync("earlier", () => all.Count > 0, TimeSpan.Zero); await Task.WhenAll(job.StepAsync("count", _ => shop.DoAsync($"{all.Count}")), job.WaitUntilAsync("one", () => all.Count > 0)); job.SetResult(all);""",
        "down 0; start; send a; up 0; hours 1 => Done: 0"
    )]
    [TestCase(
        "warning 19",
        """await job.StepAsync("pay", _ => shop.DoAsync($"pay {shop.Price}"), undo: _ => shop.DoAsync($"refund {shop.Price}")); await job.DelayAsync("pause", Hour);""",
        "start; price 150; cancel => Cancelled: pay 100, refund 100"
    )]
    [TestCase(
        "warning 19",
        """int price = 2 * shop.Price; try { await job.DelayAsync("pause", Hour); } finally { await job.CleanUpAsync("refund", () => job.StepAsync("back", price, (sum, _) => shop.DoAsync($"{sum}"))); }""",
        "start; price 150; hours 2 => Done: 200"
    )]
    public async Task A_fixed_step_sees_the_values_of_its_call(string findings, string body, string story) =>
        await Story.CheckFixAsync(Snippet.Of(body), findings, story);

    [TestCase(
        """string id = null; id = await job.StepAsync("add", _ => shop.DoAsync("a"), undo: _ => shop.DoAsync("undo " + id));""",
        "undo: (result, ct)",
        """string id = null; id = await job.StepAsync("add", _ => shop.DoAsync("a"), undo: (result, ct) => shop.DoAsync("undo " + result)); throw new JobFailedException("undo");""",
        "start => Dead: a, undo a"
    )]
    [TestCase(
        """List<Func<Task>> all = []; for (int i = 0; i < 2; i++) { all.Add(() => job.StepAsync($"{i}", _ => shop.DoAsync($"{i}"))); } await job.FanOutAsync("all", all);""",
        "Copy it",
        """List<Func<Task>> all = []; for (int i = 0; i < 2; i++) { int n = i; all.Add(() => job.StepAsync($"{n}", _ => shop.DoAsync($"{n}"))); } await job.FanOutAsync("all", all);""",
        "start => Done: 0 & 1"
    )]
    public async Task Where_an_input_would_not_help_the_message_says_what_does(
        string body,
        string advice,
        string followed,
        string story
    )
    {
        Snippet wrong = Snippet.Of(body);
        Assert.That((await wrong.AnalyzeAsync()).Single().ToString(), Does.Contain(advice));
        Assert.That(await wrong.OffersAsync(), Is.Empty);

        Assert.That(await Snippet.Of(followed).AnalyzeAsync(), Is.Empty);
        await Story.CheckAsync(Snippet.Of(followed), [story]);
    }

    [Test]
    public async Task No_fix_makes_an_input_of_a_value_that_would_not_be_stored_whole()
    {
        Snippet wrong = Snippet.Of(
            """System.Text.StringBuilder text = new(); await job.StepAsync("a", _ => Task.CompletedTask, undo: _ => shop.DoAsync($"{text}")); text.Append('a');"""
        );

        Assert.That(await wrong.FindingsAsync(), Is.EqualTo("error 15"));
        Assert.That(await wrong.OffersAsync(), Is.Empty);
    }

    [TestCase(
        "warning 15",
        """int n = 0; await job.FanOutAsync("all", order.Items, item => { n++; return job.StepAsync(item, _ => shop.DoAsync($"{n}")); });"""
    )]
    [TestCase(
        "warning 15",
        """Mail mail = new(); await job.StepAsync("send", _ => Task.CompletedTask, undo: _ => shop.DoAsync($"{mail.Sent}")); mail.Count();"""
    )]
    [TestCase("warning 15", """for (int i = 0; i < 2; i++) { job.CommitWithCompletion(t => t.Put($"{i}", i)); }""")]
    [TestCase("error 15", """int n = 0; var pay = job.StepAsync("pay", _ => shop.DoAsync($"{n}")); n++; await pay;""")]
    [TestCase(
        "error 15",
        """int n = 0; await job.StepAsync("pay", _ => Task.CompletedTask, undo: Undo); (n, _) = (1, 2); Task Undo(CancellationToken ct) => shop.DoAsync($"{n}");"""
    )]
    public async Task A_change_is_found(string findings, string body) =>
        Assert.That(await Snippet.Of(body).FindingsAsync(), Is.EqualTo(findings));

    [TestCase("""for (int i = 0; i < 3; i++) { await job.StepAsync($"{i}", _ => shop.DoAsync($"{i}")); }""")]
    [TestCase(
        """for (int i = 0; i < 3; i++) { int n = i; n++; await job.StepAsync($"{i}", _ => Task.CompletedTask, undo: _ => shop.DoAsync($"{n}")); }"""
    )]
    [TestCase(
        """int sum = 0; foreach (string item in order.Items) { sum++; } await job.StepAsync("pay", _ => Task.CompletedTask, undo: _ => shop.DoAsync($"{sum}"));"""
    )]
    [TestCase(
        """Mail mail = new(); await job.StepAsync("send", _ => Task.CompletedTask, undo: _ => shop.DoAsync(mail.To)); mail.Sent++;"""
    )]
    [TestCase(
        "for (int i = 0; i < 3; i++) { await Task.WhenAll(order.Items.Select(item => job.StepAsync(item + i, _ => shop.DoAsync(item + i)))); }"
    )]
    [TestCase(
        """for (int i = 0; i < 3; i++) { List<Task> all = []; all.Add(job.StepAsync($"{i}", _ => shop.DoAsync($"{i}"))); await Task.WhenAll(all); }"""
    )]
    [TestCase(
        """int n = 0; if (order.Id == "") { await job.StepAsync("pay", _ => Task.CompletedTask, undo: _ => shop.DoAsync($"{n}")); } else { n++; }"""
    )]
    [TestCase(
        """int n = 0; using (job.OnSignal<Message>(_ => n++)) { await job.DelayAsync("pause", Hour); } await job.StepAsync("pay", _ => shop.DoAsync($"{n}"));"""
    )]
    [TestCase(
        "Dictionary<string, string> ids = []; foreach (string item in order.Items) { ids.Add(item, item); await job.StepAsync(item, _ => Task.CompletedTask, undo: _ => shop.DoAsync(ids[item])); }"
    )]
    [TestCase(
        """await job.StepAsync("pay", shop.Price, (price, _) => shop.DoAsync($"{price}"), undo: (price, _) => shop.DoAsync($"{-price}"));"""
    )]
    [TestCase(
        """int size = audit.Size(order); await job.StepAsync("pay", _ => shop.DoAsync($"{size}"), undo: _ => shop.DoAsync($"{-size}"));"""
    )]
    [TestCase(
        """await job.StepAsync("a", _ => Task.FromResult(new Mail { To = "a" })); await job.StepAsync("b", _ => Task.FromResult(new Mail { To = "b" }));"""
    )]
    [TestCase(
        """Approval a = null; job.OnSignal<Approval>(m => a ??= m); await job.WaitUntilAsync("w", () => a != null); await job.StepAsync("a", _ => shop.DoAsync(a.By));"""
    )]
    [TestCase(
        """Queue<string> q = []; job.OnSignal<Message>(m => q.Enqueue(m.Text)); await job.DelayAsync("pause", Hour); while (q.TryDequeue(out var x)) await job.StepAsync(x, _ => shop.DoAsync(x), undo: _ => shop.DoAsync(x));"""
    )]
    [TestCase(
        """int n = 0; await job.RaceAsync("r", async () => { while (true) { n++; await job.StepAsync($"{n}", _ => Task.Delay(n)); } }, () => job.DelayAsync("d", Hour));"""
    )]
    public async Task A_value_that_cannot_differ_gets_no_finding(string body) =>
        Assert.That(await Snippet.Of(body).AnalyzeAsync(), Is.Empty);

    [TestCase(
        "error 7",
        """Mail mail = new(); await job.StepAsync("a", mail, async (m, _) => { m.To = await shop.DoAsync("a"); }); job.SetResult(mail);"""
    )]
    [TestCase(
        "",
        """Mail mail = new(); await job.StepAsync("a", mail, async (m, _) => { m.To = await shop.DoAsync("a"); });"""
    )]
    [TestCase("", """int n = 1; await job.StepAsync("a", n, (m, _) => Task.FromResult(++m)); job.SetResult(n);""")]
    [TestCase(
        "warning 26",
        """await job.StepAsync("a", order.Id, (one, _) => shop.DoAsync(one), undo: bank.ChargeAsync);"""
    )]
    [TestCase(
        "",
        """await job.StepAsync("a", order.Id, (one, _) => shop.DoAsync(one), undo: (one, _) => shop.DoAsync(one));"""
    )]
    [TestCase(
        "",
        """await job.StepAsync("a", order.Id, (one, _) => shop.DoAsync(one), undo: (id, _) => shop.DoAsync(id));"""
    )]
    [TestCase(
        "",
        """await job.StepAsync("a", order.Id, (one, _) => shop.DoAsync(one), undo: (unused, _) => shop.DoAsync("b"));"""
    )]
    [TestCase(
        "",
        """await job.StepAsync("a", 5, (n, _) => shop.DoAsync("a"), undo: (m, _) => shop.DoAsync($"{m}"));"""
    )]
    public async Task An_input_is_neither_the_original_nor_the_result(string findings, string body) =>
        Assert.That(await Snippet.Of(body).FindingsAsync(), Is.EqualTo(findings));

    [Test]
    public async Task No_fix_makes_an_input_of_a_queue_that_the_step_changes()
    {
        Snippet wrong = Snippet.Of(
            """Queue<string> inbox = []; job.OnSignal<Message>(one => inbox.Enqueue(one.Text)); await PauseAsync(job); await Task.WhenAll(job.StepAsync("a", _ => shop.DoAsync(inbox.Dequeue())), PauseAsync(job, "b")); job.SetResult(inbox);"""
        );

        Assert.That(await wrong.FindingsAsync(), Is.EqualTo("error 7, error 15"));
        Assert.That((await wrong.AnalyzeAsync())[1].ToString(), Does.Contain("Change it in the workflow"));
        Assert.That(await wrong.OffersAsync(finding: 1), Is.Empty);
    }
}
