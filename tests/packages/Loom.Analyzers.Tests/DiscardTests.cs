using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: a task whose failure no code would see is an error in each of its forms.</summary>
internal sealed class DiscardTests
{
    [TestCase("error 13", """_ = PayAsync(job); await PayAsync(job, "ship");""", "refuse pay; start => Dead:")]
    [TestCase(
        "error 13",
        """job.StepAsync("pay", _ => shop.DoAsync("pay")).ConfigureAwait(false); await PayAsync(job, "ship");""",
        "refuse pay; start => Dead:"
    )]
    [TestCase("error 13", """Task pay = PayAsync(job); await PayAsync(job, "ship");""", "refuse pay; start => Dead:")]
    [TestCase(
        "error 13",
        """List<Task> all = []; foreach (string item in order.Items) { all.Add(PayAsync(job, item)); } await PayAsync(job, "ship");""",
        "refuse b; start => Dead: a & c"
    )]
    [TestCase(
        "error 13",
        """var all = order.Items.ToDictionary(item => item, item => PayAsync(job, item)); await PayAsync(job, $"ship {all.Count}");""",
        "refuse b; start => Dead: a & c"
    )]
    [TestCase(
        "error 13",
        """_ = Task.WhenAll(order.Items.Select(async item => await PayAsync(job, item))); await PayAsync(job, "ship");""",
        "refuse b; start => Dead: a & c"
    )]
    [TestCase(
        "error 13",
        """order.Items.Take(1).ToList().ForEach(async item => await PayAsync(job, item)); await PayAsync(job, "ship");""",
        "refuse a; start => Dead:"
    )]
    [TestCase(
        "error 13",
        """Array.ForEach(order.Items[..1], item => PayAsync(job, item)); await PayAsync(job, "ship");""",
        "refuse a; start => Dead:"
    )]
    [TestCase(
        "error 13",
        """Pay(); await PayAsync(job, "ship"); async void Pay() => await PayAsync(job);""",
        "refuse pay; start => Dead:"
    )]
    [TestCase(
        "error 13",
        """Action pay = async () => await PayAsync(job); pay(); await PayAsync(job, "ship");""",
        "refuse pay; start => Dead:"
    )]
    [TestCase(
        "error 13",
        """await Task.WhenAll(order.Items.Select(async x => PayAsync(job, x)));""",
        "refuse b; start => Dead: a & c"
    )]
    public async Task After_the_fix_a_failure_stops_the_job(string findings, string body, string story) =>
        await Story.CheckFixAsync(Snippet.Of(body), findings, story);

    [TestCase(
        """_ = RenewAsync(); await job.ContinueAsNewAsync(order); async Task RenewAsync() { for (int i = 0; ; i++) { await PayAsync(job, $"{i}"); } }"""
    )]
    public async Task No_fix_is_offered_that_could_change_the_meaning(string body) =>
        Assert.That(await Snippet.Of(body).OffersAsync(), Is.Empty);

    [TestCase("warning 13", """var pay = PayAsync(job); if (order.Id == "") { return; } await pay;""")]
    [TestCase("warning 13", """var pay = PayAsync(job); if (order.Id == "") { await pay; }""")]
    [TestCase(
        "warning 13",
        "Task last = Task.CompletedTask; foreach (string item in order.Items) { last = PayAsync(job, item); } await last;"
    )]
    [TestCase("error 13", "var all = new List<Task> { PayAsync(job) };")]
    [TestCase("error 13", "Task[] all = new Task[1]; all[0] = PayAsync(job);")]
    [TestCase("error 13", """List<Task> d = [PayAsync(job)]; if (d.Any()) job.SetResult(1);""")]
    [TestCase("error 13", """List<Task> d = [PayAsync(job)]; foreach (var t in d) { }""")]
    [TestCase("error 13", """Task t = PayAsync(job); if (t is not null) job.SetResult(1);""")]
    [TestCase(
        "warning 13",
        """List<Task> d = []; d.Add(PayAsync(job)); if (order.Id == "") return; await Task.WhenAll(d);"""
    )]
    [TestCase("warning 13", """Task t = PayAsync(job); await job.ContinueAsNewAsync(order); await t;""")]
    public async Task A_task_that_may_be_left_behind_is_found(string findings, string body) =>
        Assert.That(await Snippet.Of(body).FindingsAsync(), Is.EqualTo(findings));

    [TestCase(
        "List<Task> all = new() { PayAsync(job) }; all.AddRange(order.Items.Select(item => PayAsync(job, item))); foreach (Task one in all) { await one; }"
    )]
    [TestCase("""Queue<Task> all = []; all.Enqueue(PayAsync(job, "a")); await all.Dequeue();""")]
    [TestCase(
        """Queue<Task> all = []; all.Enqueue(PayAsync(job, "a")); while (all.TryDequeue(out Task one)) { await one; }"""
    )]
    [TestCase("""Dictionary<string, Task> all = []; all["a"] = PayAsync(job); await Task.WhenAll(all.Values);""")]
    [TestCase("""var (a, b) = (PayAsync(job, "a"), PayAsync(job, "b")); await a; await b;""")]
    [TestCase("Task pay = null; await (pay ??= PayAsync(job));")]
    [TestCase(
        """var pay = PayAsync(job); if (order.Id == "") { throw new JobFailedException("no id"); } _ = await pay;"""
    )]
    [TestCase(
        "List<Task> all = []; Start(all); await Task.WhenAll(all); void Start(List<Task> into) => into.Add(PayAsync(job));"
    )]
    [TestCase("await Task.WhenAll(from item in order.Items select PayAsync(job, item));")]
    [TestCase("""List<Task> all = [PayAsync(job)]; await job.FanOutAsync("all", all, one => one);""")]
    [TestCase(
        "Task last = Task.CompletedTask; foreach (string item in order.Items) { await last; last = PayAsync(job, item); } await last;"
    )]
    [TestCase(
        """var all = order.Items.Select(x => (x, T: PayAsync(job, x))).ToList(); foreach (var (x, t) in all) await t;"""
    )]
    [TestCase(
        """var all = order.Items.Select(x => new { x, T = PayAsync(job, x) }).ToList(); await Task.WhenAll(all.Select(p => p.T));"""
    )]
    [TestCase("""Task t = null; if (order.Id == "") t = PayAsync(job); if (t is not null) await t;""")]
    public async Task An_awaited_task_gets_no_finding(string body) =>
        Assert.That(await Snippet.Of(body).AnalyzeAsync(), Is.Empty);
}
