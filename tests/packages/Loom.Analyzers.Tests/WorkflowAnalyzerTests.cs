using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>
/// Goal: each usual mistake in a workflow gets a warning, correct workflows get none, and each fix gives correct code.
/// </summary>
internal sealed class WorkflowAnalyzerTests
{
    [TestCase(1, """if (DateTime.UtcNow < order.Due) { await PayAsync(job); }""")]
    [TestCase(1, """await PayAsync(job, Stamp());""")]
    [TestCase(1, """await job.DelayAsync("due", order.Due - time.GetUtcNow());""")]
    [TestCase(2, """Guid id = Guid.NewGuid(); await PayAsync(job);""")]
    [TestCase(2, """if (Random.Shared.Next(2) == 0) { await PayAsync(job); }""")]
    [TestCase(
        2,
        """foreach (string item in order.Items.OrderBy(_ => Guid.NewGuid())) { await PayAsync(job, item); }"""
    )]
    [TestCase(3, """await job.RaceAsync("limit", () => PayAsync(job), () => Task.Delay(Hour));""")]
    [TestCase(3, """await PayAsync(job).WaitAsync(TimeSpan.FromHours(1));""")]
    [TestCase(3, """Thread.Sleep(5);""")]
    [TestCase(4, """string receipt = PayAsync(job).Result;""")]
    [TestCase(4, """Task<string> pay = PayAsync(job); pay.Wait();""")]
    [TestCase(4, """PayAsync(job).GetAwaiter().GetResult();""")]
    [TestCase(5, """if (await store.GetAsync<string>("order") == "paid") { return; }""")]
    [TestCase(5, """await http.GetStringAsync("/");""")]
    [TestCase(5, """bank.Notify();""")]
    [TestCase(5, """_ = jobs.EnqueueAsync(order);""")]
    [TestCase(21, """await Task.Run(() => PayAsync(job));""")]
    [TestCase(21, """await Parallel.ForEachAsync(order.Items, async (item, _) => await PayAsync(job, item));""")]
    [TestCase(5, """foreach (string file in System.IO.Directory.GetFiles(".")) { await PayAsync(job, file); }""")]
    [TestCase(5, """await ShipAsync(); async Task ShipAsync() => await bank.ChargeAsync("");""")]
    [TestCase(6, """log.LogInformation("paid");""")]
    [TestCase(
        7,
        """string receipt = ""; await job.StepAsync("pay", async ct => { receipt = await bank.ChargeAsync(""); }, undo: ct => bank.ChargeAsync(receipt));"""
    )]
    [TestCase(
        7,
        """List<string> all = []; await job.StepAsync("pay", async ct => all.Add(await bank.ChargeAsync(""))); job.SetResult(all);"""
    )]
    [TestCase(
        7,
        """int tries = 0; await job.StepAsync("pay", Pay); job.SetResult(tries); Task Pay(CancellationToken ct) => bank.ChargeAsync($"{tries++}");"""
    )]
    [TestCase(8, """await Gate.WaitAsync(); try { await PayAsync(job); } finally { Gate.Release(); }""")]
    [TestCase(
        8,
        """using var file = new System.IO.StreamWriter("log"); await job.DelayAsync("pause", TimeSpan.FromDays(1));"""
    )]
    [TestCase(
        9,
        """foreach (string item in order.Items) { try { await PayAsync(job, item); } catch (Exception) { } }"""
    )]
    [TestCase(
        10,
        """try { await job.WaitForSignalAsync<Approval>(Hour); } catch (OperationCanceledException) { job.SetResult("late"); }"""
    )]
    [TestCase(2, """await PayAsync(job, Ids.Next());""")]
    [TestCase(
        10,
        """try { await job.WaitForSignalAsync<Approval>(TimeSpan.FromDays(1)); } catch (TimeoutException) { }"""
    )]
    [TestCase(
        10,
        """try { await job.StepAsync("get", ct => http.GetAsync("/", ct)); } catch (HttpRequestException) { }"""
    )]
    [TestCase(
        10,
        """try { await PayAsync(job); } catch (StepFailedException e) when (e.InnerException is HttpRequestException) { }"""
    )]
    [TestCase(
        11,
        """int i = 0; foreach (string payee in bank.Payees) { await job.StepAsync($"pay{i++}", ct => bank.ChargeAsync(payee)); }"""
    )]
    [TestCase(
        11,
        """var due = new System.Collections.Concurrent.ConcurrentDictionary<string, int>(); await Task.WhenAll(due.Keys.Select((payee, i) => job.CallChildAsync("pay" + i, order)));"""
    )]
    public async Task A_mistake_gets_its_warning(int rule, string body) =>
        Assert.That((await Snippet.Of(body).AnalyzeAsync()).Select(one => one.Id), Is.EqualTo([$"LOOMJOB{rule:D3}"]));

    [TestCase(2, "private readonly Guid id = Guid.NewGuid();", "job.SetResult(id);")]
    [TestCase(
        7,
        """private string receipt; private async Task ShipAsync() { receipt = await bank.ChargeAsync(""); }""",
        """await job.StepAsync("ship", ct => ShipAsync()); job.SetResult(receipt);"""
    )]
    public async Task A_mistake_in_a_field_gets_its_warning(int rule, string members, string body) =>
        Assert.That(
            (await Snippet.Of(body, members: members).AnalyzeAsync()).Select(one => one.Id),
            Is.EqualTo([$"LOOMJOB{rule:D3}"])
        );

    [TestCase(
        """for (int i = 0; i < order.Items.Length; i++) { await job.StepAsync($"pay{i}", ct => bank.ChargeAsync(bank.Payees[0])); }"""
    )]
    [TestCase(
        """foreach (string payee in bank.Payees) { await job.StepAsync($"pay/{payee}", ct => bank.ChargeAsync(payee)); }"""
    )]
    [TestCase("""try { job.SetResult(int.Parse(await PayAsync(job))); } catch (FormatException) { }""")]
    [TestCase(
        """try { await PayAsync(job); } catch (StepFailedException e) when (e.IsCausedBy<HttpRequestException>()) { }"""
    )]
    [TestCase("""await job.StepAsync("pay", ct => CallAsync(job, ct), undo: ct => CallAsync(job, ct));""")]
    [TestCase("""Guid id = await job.StepAsync("id", _ => Task.FromResult(Guid.NewGuid()));""")]
    [TestCase("""await job.DelayAsync("due", order.Due - job.UtcNow);""")]
    [TestCase("""await Task.WhenAll(order.Items.Select(item => job.CallChildAsync(item, order)));""")]
    [TestCase(
        """await Task.WhenAll(order.Items.Select(OneAsync)); async Task OneAsync(string item) { await PayAsync(job, item); }"""
    )]
    [TestCase(
        """Task<string> a = PayAsync(job, "a"), b = PayAsync(job, "b"); await Task.WhenAll(a, b); job.SetResult(a.Result + b.Result);"""
    )]
    [TestCase(
        """List<Task<string>> all = [.. order.Items.Select(item => PayAsync(job, item))]; await Task.WhenAll(all); job.SetResult(all.Sum(one => one.Result.Length)); await all.First();"""
    )]
    [TestCase("""try { await PayAsync(job); } catch (StepFailedException) { await PayAsync(job, "other"); }""")]
    [TestCase("""try { await PayAsync(job); } catch (Exception e) when (e is not OperationCanceledException) { }""")]
    [TestCase("""try { await PayAsync(job); } catch (JobCanceledException) { throw; } catch (Exception) { }""")]
    [TestCase(
        """using (job.Logger.BeginScope(order.Id)) { job.Logger.LogInformation("begins"); await PayAsync(job); }"""
    )]
    [TestCase(
        """await job.StepAsync("work", async ct => { int sum = 0; sum++; log.LogInformation("{Sum}", sum); await Task.Delay(5, ct); });"""
    )]
    [TestCase(
        """await job.StepAsync("work", WorkAsync); async Task WorkAsync(CancellationToken ct) { await using var held = await store.LockAsync("a"); }"""
    )]
    [TestCase("""job.CommitWithCompletion(async t => t.Put("n", await t.GetAsync<int>("n") + DateTime.UtcNow.Day));""")]
    [TestCase(
        """Random seeded = new(order.Items.Length); job.SetResult(bank.Fee(seeded.Next()) + $"{job.NewGuid("id")}");"""
    )]
    [TestCase(
        """Func<CancellationToken, Task> work = ct => http.GetAsync("/", ct); await job.StepAsync("get", work).ConfigureAwait(false); await job.ContinueAsNewAsync(order);"""
    )]
    public async Task A_correct_workflow_gets_none(string body) =>
        Assert.That(await Snippet.Of(body).AnalyzeAsync(), Is.Empty);

    [Test]
    public async Task A_plain_handler_may_do_anything()
    {
        const string Body =
            """await Task.Delay(DateTime.UtcNow.Second, ct); log.LogInformation("{Id}", Guid.NewGuid());""";

        Assert.That(
            await Snippet.Of(Body, "IJobHandler<Order>", "JobContext job, CancellationToken ct").AnalyzeAsync(),
            Is.Empty
        );
    }

    [TestCase("""DateTime now = DateTime.UtcNow;""", "job.UtcNow.UtcDateTime")]
    [TestCase("""Guid machine = Guid.NewGuid();""", """job.NewGuid("machine")""")]
    [TestCase("""await Task.Delay(TimeSpan.FromDays(1));""", """job.DelayAsync("Delay", TimeSpan.FromDays(1))""")]
    [TestCase("""int length = PayAsync(job).Result.Length;""", "(await PayAsync(job)).Length")]
    [TestCase(
        """string pay = await bank.ChargeAsync("");""",
        """await job.StepAsync("pay-2", _ => bank.ChargeAsync(""))"""
    )]
    [TestCase("""log.LogInformation("paid");""", "job.Logger.LogInformation")]
    [TestCase("""try { await PayAsync(job); } catch { }""", "catch (StepFailedException) {")]
    [TestCase(
        """try { await PayAsync(job); } catch (Exception e) { job.SetResult(e.Message); }""",
        "catch (StepFailedException e)"
    )]
    public async Task A_fix_gives_the_safe_form(string body, string safe)
    {
        Snippet wrong = Snippet.Of(body);

        Snippet mended = (await wrong.OffersAsync()).Single();

        Assert.That(await mended.BodyAsync(), Does.Contain(safe));
        Assert.That(await mended.AnalyzeAsync(), Is.Empty);
    }

    [TestCase(
        "try { await PayAsync(job); } catch (TaskCanceledException) { throw; }",
        "catch (JobCanceledException) only for the cancel"
    )]
    [TestCase(
        """try { await PayAsync(job); } catch (StepFailedException) { await PayAsync(job, "refund"); throw; }""",
        "also catch JobCanceledException"
    )]
    [TestCase("while (true) { await PayAsync(job); }", "Put the number of the round")]
    [TestCase("foreach (string item in order.Items) { await PayAsync(job); }", "Put the item's id")]
    public async Task The_advice_fits_the_code(string body, string advice) =>
        Assert.That((await Snippet.Of(body).AnalyzeAsync()).Single().ToString(), Does.Contain(advice));
}
