using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: each way to race, poll or throttle tasks leads to the call of the job that replaces it.</summary>
internal sealed class RaceTests
{
    [TestCase(
        "error 12",
        """await Task.WhenAny(PayAsync(job), job.DelayAsync("limit", Hour)); await PayAsync(job, "ship");""",
        "refuse pay; start => Dead:"
    )]
    [TestCase(
        "error 12",
        """string first = await await Task.WhenAny(PayAsync(job, "a"), PayAsync(job, "b")); await PayAsync(job, "use " + first);""",
        "down a; start; up a; hours 1 => Half done: b, use b"
    )]
    [TestCase(
        "error 12",
        """Task<string> first = await Task.WhenAny([PayAsync(job, "a"), PayAsync(job, "b")]); await PayAsync(job, "use " + first.Result);""",
        "down a; start => Half done: b, use b"
    )]
    [TestCase(
        "error 12",
        """int first = Task.WaitAny(job.DelayAsync("a", 2 * Hour), job.DelayAsync("b", Hour)); await PayAsync(job, $"{first}");""",
        "start; hours 3 => Done: 1"
    )]
    [TestCase(
        "error 12",
        """var ok = job.WaitForSignalAsync<Approval>(Forever); var limit = job.DelayAsync("limit", Hour); if (await Task.WhenAny(ok, limit) != ok) { return; } await PayAsync(job, ok.Result.By);""",
        "start; approve ann => Done: ann"
    )]
    [TestCase(
        "error 12",
        """var ok = job.WaitForSignalAsync<Approval>(Forever); var limit = job.DelayAsync("limit", Hour); if (await Task.WhenAny(ok, limit) == limit) { await PayAsync(job, "remind"); } await PayAsync(job, (await ok).By);""",
        "start; hours 2; approve ann => Done: remind, ann"
    )]
    [TestCase(
        "error 12",
        """var ok = job.WaitForSignalAsync<Approval>(Forever); await Task.WhenAny(ok, job.DelayAsync("limit", Hour)); await PayAsync(job, ok.IsCompleted ? ok.Result.By : "late");""",
        "start; approve ann => Done: ann"
    )]
    [TestCase(
        "error 12",
        """int sum = 0; await foreach (var paid in Task.WhenEach(order.Items.Select(item => PayAsync(job, item)))) { sum += (await paid).Length; } await PayAsync(job, $"{sum}");""",
        "start => Done: a & b & c, 3"
    )]
    [TestCase(
        "error 16",
        """Task stop = job.WaitForSignalAsync<Approval>(Forever); for (int i = 0; !stop.IsCompleted; i++) { await PayAsync(job, $"pay {i}"); await job.DelayAsync($"pause {i}", Hour); }""",
        "start; hours 1.5; approve ann; hours 2 => Done: pay 0, pay 1"
    )]
    [TestCase(
        "error 16",
        """Task stop = job.WaitForSignalAsync<Approval>(Forever); await PayAsync(job); if (!stop.IsCompleted) { await PayAsync(job, "ship"); }""",
        "down pay; start; approve ann; up pay; hours 1 => Done: pay"
    )]
    [TestCase(
        "error 17",
        """await ((Task)PayAsync(job)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); await PayAsync(job, "ship");""",
        "refuse pay; start => Done: ship"
    )]
    [TestCase(
        "error 17",
        """await PayAsync(job).ContinueWith(_ => PayAsync(job, "tell")).Unwrap();""",
        "down pay; start; cancel => Cancelled:"
    )]
    public async Task A_fixed_race_runs_right(string findings, string body, string story) =>
        await Story.CheckFixAsync(Snippet.Of(body), findings, story);

    [TestCase(
        """var pay = PayAsync(job); if (await Task.WhenAny(pay, job.DelayAsync("limit", Hour)) == pay) { try { await pay; } catch (StepFailedException) { } }"""
    )]
    [TestCase(
        """var pay = PayAsync(job); if (await Task.WhenAny(pay, job.DelayAsync("limit", Hour)) == pay && order.Id != "") { await pay; }"""
    )]
    [TestCase("Task.WaitAny([PayAsync(job)], 100);")]
    [TestCase(
        """Task stop = job.WaitForSignalAsync<Approval>(Forever, "a"); await PauseAsync(job); job.SetResult(stop.IsCompleted);"""
    )]
    public async Task No_fix_is_offered_that_could_change_the_meaning(string body) =>
        Assert.That(await Snippet.Of(body).OffersAsync(), Is.Empty);

    [TestCase(
        "error 16",
        """var pay = PayAsync(job); await job.DelayAsync("pause", Hour); job.SetResult(pay.Status);"""
    )]
    [TestCase("error 16", """var pay = PayAsync(job); await job.WaitUntilAsync("paid", () => pay.IsCompleted);""")]
    [TestCase(
        "warning 18",
        "TaskCompletionSource done = new(); job.OnSignal<Approval>(_ => done.SetResult()); await done.Task;"
    )]
    [TestCase(
        "warning 20",
        """var ok = job.WaitForSignalAsync<Approval>(Forever); await job.RaceAsync("race", () => ok, () => job.DelayAsync("limit", Hour));"""
    )]
    [TestCase(
        "warning 20",
        """var pay = PayAsync(job); var won = await job.RaceAsync("race", () => pay, () => job.DelayAsync("limit", Hour)); if (won.Index == 0) { await pay; }"""
    )]
    [TestCase(
        "warning 20",
        """var ok = job.WaitForSignalAsync<Approval>(Forever); if ((await job.RaceAsync("race", () => ok, () => job.DelayAsync("limit", Hour))).Index == 0) { await ok; } else { await job.WaitForSignalAsync<Approval>(Hour); }"""
    )]
    [TestCase("warning 3", "CancellationTokenSource limit = new(Hour);")]
    [TestCase("warning 22", "foreach (string item in order.Items) { await PayAsync(job); }")]
    [TestCase(
        "warning 22",
        """await job.FanOutAsync("all", order.Items, item => job.CallChildAsync("child", order));"""
    )]
    [TestCase(
        "warning 22",
        """foreach (string item in order.Items) { await PayAsync(job, $"{item}{job.NewGuid("id")}"); }"""
    )]
    [TestCase(
        "warning 22",
        """while (true) { await job.RaceAsync("race", () => job.DelayAsync("limit", Hour), () => job.WaitForSignalAsync<Approval>(Forever)); }"""
    )]
    [TestCase("warning 22", "while (true) { try { await PayAsync(job); break; } catch (StepFailedException) { } }")]
    [TestCase("error 23", "job.OnSignal<Approval>(ok => { _ = job.CallChildAsync(ok.By, order); });")]
    [TestCase("error 23", """await job.StepAsync("outer", _ => job.DelayAsync("inner", Hour));""")]
    [TestCase("error 23", """await job.CleanUpAsync("again", () => job.ContinueAsNewAsync(order));""")]
    [TestCase("warning 4, warning 23", """await job.WaitUntilAsync("paid", () => PayAsync(job).Result == "");""")]
    [TestCase("warning 1", """await job.WaitUntilAsync("due", () => DateTime.UtcNow > order.Due);""")]
    [TestCase("warning 5", "job.OnSignal<Approval>(_ => bank.Notify());")]
    [TestCase(
        "warning 20",
        """var ts = order.Items.Select(x => PayAsync(job, x)).ToList(); await job.RaceAsync("r", ts.Select(t => (Func<Task>)(() => t)));"""
    )]
    [TestCase(
        "warning 20",
        """var ts = order.Items.Select(x => PayAsync(job, x)).ToList(); await job.RaceAsync("r", () => Task.WhenAll(ts), () => job.DelayAsync("d", Hour));"""
    )]
    public async Task A_mistake_is_found(string findings, string body) =>
        Assert.That(await Snippet.Of(body).FindingsAsync(), Is.EqualTo(findings));

    [TestCase(
        "var all = order.Items.Select(item => PayAsync(job, item)).ToList(); try { await Task.WhenAll(all); } catch (StepFailedException) { job.SetResult(all.Count(one => one.IsFaulted)); }"
    )]
    [TestCase(
        """await job.StepAsync("hedge", ct => Task.WhenAny(http.GetAsync("/a", ct), http.GetAsync("/b", ct)).Unwrap());"""
    )]
    [TestCase(
        """var pay = PayAsync(job); if ((await job.RaceAsync("slow", () => pay, () => job.DelayAsync("limit", Hour))).Index == 1) { await PayAsync(job, "apologize"); } await pay;"""
    )]
    [TestCase(
        """bool isApproved = false; using (job.OnSignal<Approval>(_ => isApproved = true)) { await job.WaitUntilAsync("approved", () => isApproved); }"""
    )]
    [TestCase("foreach (string item in order.Items) { if (item.Length > 1) { await PayAsync(job); break; } }")]
    [TestCase(
        "bool isPaid = false; foreach (string item in order.Items) { if (!isPaid) { isPaid = true; await PayAsync(job); } }"
    )]
    [TestCase("""foreach (char letter in await PayAsync(job)) { await job.WaitUntilAsync("ready", () => true); }""")]
    [TestCase(
        """var ok = job.WaitForSignalAsync<Approval>(Forever); for (int n = 0; n < 3; n++) { if ((await job.RaceAsync("race", () => ok, () => job.DelayAsync($"{n}", Hour))).Index == 0) { job.SetResult(await ok); return; } }"""
    )]
    public async Task Right_code_gets_no_finding(string body) =>
        Assert.That(await Snippet.Of(body).AnalyzeAsync(), Is.Empty);
}
