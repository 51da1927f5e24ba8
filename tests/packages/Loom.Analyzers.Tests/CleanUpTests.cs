using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: clean-up that a cancel would drop is an error, and a fallback is not.</summary>
internal sealed class CleanUpTests
{
    [TestCase(
        "error 14",
        """try { await PayAsync(job); } finally { await PayAsync(job, "a"); await job.DelayAsync("pause", Hour); await PayAsync(job, "b"); }""",
        "down pay; start; cancel; hours 2 => Cancelled: a, b"
    )]
    [TestCase(
        "error 14",
        """try { await PayAsync(job); } finally { var a = PayAsync(job, "a"); var b = PayAsync(job, "b"); await Task.WhenAll(a, b); }""",
        "down pay; start; cancel => Cancelled: a & b"
    )]
    [TestCase(
        "error 14",
        """try { await PayAsync(job); } catch (OperationCanceledException) { var id = await PayAsync(job, "refund"); job.SetResult(id); throw; }""",
        "down pay; start; cancel => Cancelled: refund"
    )]
    [TestCase(
        "error 14",
        """try { await PayAsync(job); } catch (JobCanceledException) { if (order.Id != "") { await PayAsync(job, "a"); return; } await PayAsync(job, "b"); }""",
        "down pay; start; cancel => Cancelled: a"
    )]
    [TestCase(
        "error 14",
        "try { await PayAsync(job); } catch (Exception e) when (e is StepFailedException or JobCanceledException) { await Task.WhenAll(order.Items.Select(item => PayAsync(job, item))); throw; }",
        "down pay; start; cancel => Cancelled: a & b & c"
    )]
    [TestCase(
        "error 14",
        """try { await PayAsync(job); } catch { await PayAsync(job, "other"); }""",
        "down pay; start; cancel => Cancelled:"
    )]
    [TestCase(
        "warning 9",
        """for (int n = 1; ; n++) { try { await PayAsync(job, $"pay {n}"); break; } catch (Exception) { if (n == 3) throw; } }""",
        "down pay 1; start; cancel => Cancelled:"
    )]
    [TestCase(
        "warning 9",
        """try { await PayAsync(job); } catch (StepFailedException) { } catch { } await PayAsync(job, "ship");""",
        "down pay; start; cancel => Cancelled:"
    )]
    [TestCase(
        "error 14",
        """await job.CleanUpAsync("c", () => job.RaceAsync("r", async () => { try { await PayAsync(job); } finally { await PayAsync(job, "x"); } }, () => job.DelayAsync("d", Hour)));""",
        "down pay; start; hours 1.1 => Half done: x"
    )]
    public async Task A_fixed_block_does_what_it_should_after_a_cancel(string findings, string body, string story) =>
        await Story.CheckFixAsync(Snippet.Of(body), findings, story);

    [TestCase("error 14", """catch { await PayAsync(job, "refund"); throw; }""")]
    [TestCase(
        "warning 9",
        """catch (Exception) { await job.CleanUpAsync("c", () => PayAsync(job, "refund")); throw; }"""
    )]
    public async Task A_fixed_catch_all_refunds_after_a_failure_or_a_cancel_and_not_after_a_bug(
        string findings,
        string block
    )
    {
        const string Attempt = """
            try
            {
                await PayAsync(job, "ship");
                Message note = await job.WaitForSignalAsync<Message>(Hour);
                job.SetResult(note.Text == "lost" ? throw new JobFailedException("lost") : int.Parse(note.Text));
            }
            """;
        Snippet wrong = Snippet.Of(Attempt + block);
        Assert.That(await wrong.FindingsAsync(), Is.EqualTo(findings));
        Assert.That($"{(await wrong.AnalyzeAsync())[0]}", Does.Contain("when (e is JobFailedException or"));

        Snippet right = (await wrong.OffersAsync())[0];

        Assert.That(await right.AnalyzeAsync(), Is.Empty);
        await Story.CheckAsync(
            right,
            [
                "start; send no number => Parked: ship",
                "start; send lost => Dead: ship, refund",
                "refuse ship; start => Dead: refund",
                "down ship; start; cancel => Cancelled: refund",
            ]
        );
    }

    [Test]
    public async Task A_catch_all_that_goes_on_may_also_be_a_clean_up()
    {
        Snippet wrong = Snippet.Of("""try { await PayAsync(job); } catch { await PayAsync(job, "refund"); }""");

        Snippet second = (await wrong.OffersAsync())[1];

        Assert.That(await second.AnalyzeAsync(), Is.Empty);
        await Story.CheckAsync(second, ["down pay; start; cancel => Cancelled: refund"]);
    }

    [TestCase(
        "warning 14",
        """try { await PayAsync(job); } catch (Exception e) when (e.Message != "") { await PayAsync(job, "other"); }"""
    )]
    [TestCase(
        "warning 14",
        """bool hasFailed = false; try { await PayAsync(job); } catch (StepFailedException) { hasFailed = true; } if (hasFailed) { await PayAsync(job, "refund"); throw new JobFailedException("refunded"); }"""
    )]
    public async Task A_guess_is_only_a_warning(string findings, string body) =>
        Assert.That(await Snippet.Of(body).FindingsAsync(), Is.EqualTo(findings));

    [TestCase(
        """try { await PayAsync(job); } catch (Exception e) when (e is not OperationCanceledException) { await PayAsync(job, "other"); }"""
    )]
    [TestCase(
        """try { await PayAsync(job); } catch (JobCanceledException) { throw; } catch (JobFailedException) { await PayAsync(job, "other"); }"""
    )]
    [TestCase(
        """try { await PayAsync(job); } catch (StepFailedException) { if (await PayAsync(job, "other") == "ok") { return; } throw; }"""
    )]
    [TestCase(
        """for (int n = 1; ; n++) { try { await PayAsync(job, $"{n}"); break; } catch (StepFailedException) { if (n == 3) { throw; } await job.DelayAsync($"pause {n}", Hour); } }"""
    )]
    [TestCase(
        """try { await PayAsync(job); } finally { await ReleaseAsync(); } Task ReleaseAsync() => job.CleanUpAsync("release", () => PayAsync(job, "a"));"""
    )]
    [TestCase(
        """await job.CleanUpAsync("release", ReleaseAsync); async Task ReleaseAsync() { try { await PayAsync(job, "a"); } finally { await PayAsync(job, "b"); } }"""
    )]
    [TestCase("try { await PayAsync(job); } catch (Exception e) { if (e is JobCanceledException) { throw; } }")]
    [TestCase("try { job.SetResult((int)(object)await PayAsync(job)); } catch (InvalidCastException) { }")]
    public async Task Right_code_gets_no_finding(string body) =>
        Assert.That(await Snippet.Of(body).AnalyzeAsync(), Is.Empty);

    [TestCase("warning 25", "await using Held held = new(job); await job.ContinueAsNewAsync(order);")]
    [TestCase(
        "warning 25",
        "await using (new Held(job)) { await Next(); } Task Next() => job.ContinueAsNewAsync(order);"
    )]
    [TestCase("", "await using (new Held(job)) { await PayAsync(job); } await job.ContinueAsNewAsync(order);")]
    [TestCase("", """try { await job.ContinueAsNewAsync(order); } finally { job.Logger.LogInformation("end"); }""")]
    public async Task Continuing_as_new_must_not_skip_a_clean_up(string findings, string body)
    {
        const string Held =
            """class Held(WorkflowContext job) : IAsyncDisposable { public async ValueTask DisposeAsync() => await job.CleanUpAsync("free", () => Task.CompletedTask); }""";

        Assert.That(await Snippet.Of(body, otherFile: Held).FindingsAsync(), Is.EqualTo(findings));
    }
}
