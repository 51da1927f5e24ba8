using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: a catch that gives up without the undos gets a warning, and a fallback does not.</summary>
internal sealed class UndoTests
{
    private const string Ship =
        """await BookAsync(job); try { await PayAsync(job, "ship"); } catch (StepFailedException) """;
    private const string Flag = "bool ok = true; " + Ship + "{ ok = false; } ";
    private const string Helper =
        """ async Task<bool> TryAsync() { try { await PayAsync(job, "ship"); return true; } catch (StepFailedException) { return false; } }""";

    [TestCase(Ship + """{ job.SetResult("sorry"); }""", "book, undo book")]
    [TestCase(Flag + """if (!ok) { await PayAsync(job, "sorry"); return; }""", "book, sorry, undo book")]
    [TestCase(
        Flag + """if (ok) { await PayAsync(job); } else { await PayAsync(job, "sorry"); }""",
        "book, sorry, undo book"
    )]
    [TestCase(
        """await BookAsync(job); Exception failure = null; try { await PayAsync(job, "ship"); } catch (StepFailedException e) { failure = e; } if (failure is not null) return;""",
        "book, undo book"
    )]
    [TestCase(
        """await BookAsync(job); string id = null; try { id = await PayAsync(job, "ship"); } catch (StepFailedException) { } if (id is null) { return; }""",
        "book, undo book"
    )]
    [TestCase(
        "await BookAsync(job); if (!await TryAsync()) { return; } await PayAsync(job);" + Helper,
        "book, undo book"
    )]
    [TestCase("await BookAsync(job); bool ok = await TryAsync(); if (ok == false) return;" + Helper, "book, undo book")]
    [TestCase(Ship + "{ return; }", "book, undo book")]
    [TestCase(Ship + """{ await PayAsync(job, "sorry"); }""", "book, sorry, undo book")]
    [TestCase(
        """try { await BookAsync(job); await PayAsync(job, "ship"); } catch (StepFailedException) { await PayAsync(job, "mail"); }""",
        "book, mail, undo book"
    )]
    [TestCase(
        """await BookAsync(job); await ShipAsync(); async Task ShipAsync() { try { await PayAsync(job, "ship"); } catch (JobFailedException) { return; } }""",
        "book, undo book"
    )]
    public async Task Each_fix_runs_the_undos(string body, string actions)
    {
        Snippet wrong = Snippet.Of(body);
        Assert.That(await wrong.FindingsAsync(), Is.EqualTo("warning 30"));

        List<Snippet> offers = await wrong.OffersAsync();

        await Story.CheckAsync(await offers[0].FixAllAsync(), [$"refuse ship; start => Dead: {actions}"]);
        await Story.CheckAsync(await offers[1].FixAllAsync(), [$"refuse ship; start => Cancelled: {actions}"]);
    }

    [TestCase(Flag + """if (ok) { return; } throw new JobFailedException("no");""")]
    [TestCase(Flag + """if (!ok) { await BookAsync(job, "courier"); return; }""")]
    [TestCase(Flag + """if (!ok) { await PayAsync(job, "post"); } await PayAsync(job);""")]
    [TestCase("""await BookAsync(job); if (!await TryAsync()) { throw new JobFailedException("no"); }""" + Helper)]
    [TestCase(Ship + "{ throw; }")]
    [TestCase(Ship + """{ throw new JobFailedException("no"); }""")]
    [TestCase(Ship + """{ await PayAsync(job, "tell"); } await PayAsync(job, "ship by post");""")]
    [TestCase(Ship + """{ await BookAsync(job, "courier"); return; }""")]
    [TestCase(Ship + """{ if (await PayAsync(job, "post") == "ok") { return; } throw; }""")]
    [TestCase(Ship + "{ }")]
    [TestCase("""try { await BookAsync(job); } catch (StepFailedException) { await PayAsync(job, "invoice"); }""")]
    [TestCase("""try { await PayAsync(job); } catch (StepFailedException) { return; } await BookAsync(job);""")]
    [TestCase("await BookAsync(job); try { await PayAsync(job); } catch (JobCanceledException) { return; }")]
    [TestCase(
        """try { while (true) { await BookAsync(job, (await job.WaitForSignalAsync<Message>(Hour)).Text); } } catch (StepFailedException) { return; }"""
    )]
    [TestCase(
        """await BookAsync(job); await GiftAsync(); await PayAsync(job); async Task GiftAsync() { try { await PayAsync(job, "gift"); } catch (StepFailedException) { return; } }"""
    )]
    [TestCase(
        """await BookAsync(job); await job.FanOutAsync("all", order.Items, async item => { try { await PayAsync(job, item); } catch (StepFailedException) { return; } });"""
    )]
    public async Task A_block_that_fails_or_goes_on_gets_no_finding(string body) =>
        Assert.That(await Snippet.Of(body).AnalyzeAsync(), Is.Empty);
}
