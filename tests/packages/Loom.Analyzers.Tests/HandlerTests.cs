using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: a workflow sees each signal that its handlers take, and each timeout of its waits.</summary>
internal sealed class HandlerTests
{
    private const string Flag = "bool stop = false; job.OnSignal<Message>(_ => stop = true); ";
    private const string Inbox = "Queue<string> inbox = []; job.OnSignal<Message>(one => inbox.Enqueue(one.Text)); ";
    private const string Next =
        """await job.WaitUntilAsync("w", () => inbox.Count > 0); await PayAsync(job, inbox.Dequeue()); """;

    [TestCase("warning 24", "await PauseAsync(job); await Next(); Task Next() => job.ContinueAsNewAsync(order);")]
    [TestCase("", "await PauseAsync(job); if (!stop) await Next(); Task Next() => job.ContinueAsNewAsync(order);")]
    [TestCase(
        "",
        """await PauseAsync(job); if (stop) { await PayAsync(job, "last"); return; } await job.ContinueAsNewAsync(order);"""
    )]
    [TestCase(
        "",
        """await PauseAsync(job); if (stop) await PayAsync(job, "last"); else await job.ContinueAsNewAsync(order);"""
    )]
    [TestCase(
        "",
        """if (await job.WaitUntilAsync("w", () => stop, Hour)) return; await job.ContinueAsNewAsync(order);"""
    )]
    [TestCase(
        "",
        """for (int i = 0; ; i++) { if (i == 9) await job.ContinueAsNewAsync(order); await PauseAsync(job, $"{i}"); if (stop) return; }"""
    )]
    [TestCase("warning 27", "if (!stop) await PayAsync(job);")]
    [TestCase("", """while (!stop) await job.WaitUntilAsync("w", () => stop, Hour);""")]
    [TestCase("", "stop = false; await PauseAsync(job); job.SetResult(stop);")]
    [TestCase("warning 29", """await job.WaitUntilAsync("w", () => stop, Hour); await PayAsync(job);""")]
    [TestCase("", """await job.WaitUntilAsync("w", () => stop, Hour); if (stop) await PayAsync(job);""")]
    [TestCase("", """bool Stops() => stop; await job.WaitUntilAsync("w", Stops, Hour); job.SetResult(Stops());""")]
    [TestCase("warning 27", """await PayAsync(job); if (!stop) await PayAsync(job, "ship");""")]
    [TestCase("warning 27", """await PauseAsync(job); await PayAsync(job); if (!stop) await PayAsync(job, "ship");""")]
    [TestCase("warning 27", """await PauseAsync(job); for (int i = 0; !stop; i++) await PayAsync(job, $"{i}");""")]
    [TestCase("warning 27", "await PayAsync(job); if (!stop) await job.ContinueAsNewAsync(order);")]
    [TestCase(
        "warning 27",
        """if (await job.WaitUntilAsync("w", () => stop, Hour)) return; await PayAsync(job); if (!stop) await PayAsync(job, "ship");"""
    )]
    [TestCase(
        "",
        """if (await job.WaitUntilAsync("w", () => stop, Hour)) return; await PayAsync(job); if (!stop) await job.ContinueAsNewAsync(order);"""
    )]
    [TestCase(
        "",
        """if (await job.WaitUntilAsync("w", () => stop, Hour)) return; await PayAsync(job); await job.ContinueAsNewAsync(order);"""
    )]
    [TestCase(
        "",
        """bool go = false; job.OnSignal<Approval>(_ => go = true); await job.WaitUntilAsync("w", () => stop || go); await PayAsync(job); if (go) await PayAsync(job, "ship");"""
    )]
    [TestCase(
        "",
        """await job.RaceAsync("r", () => PayAsync(job), () => job.WaitUntilAsync("w", () => stop)); if (!stop) await PayAsync(job, "ship");"""
    )]
    public async Task A_flag_must_be_read_after_the_wait_that_may_set_it(string findings, string body) =>
        Assert.That(await Snippet.Of(Flag + body).FindingsAsync(), Is.EqualTo(findings));

    [TestCase(
        "",
        "await PauseAsync(job); while (inbox.TryDequeue(out var x)) await PayAsync(job, x); await job.ContinueAsNewAsync(order);"
    )]
    [TestCase(
        "",
        "await PauseAsync(job); await Drain(); await job.ContinueAsNewAsync(order); async Task Drain() { while (inbox.TryDequeue(out var x)) await PayAsync(job, x); }"
    )]
    [TestCase(
        "warning 24",
        """bool stop = false; job.OnSignal<Message>(_ => stop = true); for (int i = 0; ; i++) { if (i > 1 && inbox.Count == 0) await job.ContinueAsNewAsync(order); await job.WaitUntilAsync("w", () => stop || inbox.Count > 0); await PauseAsync(job, inbox.Dequeue()); }"""
    )]
    [TestCase(
        "warning 24",
        """await PauseAsync(job); var next = order with { Items = [.. inbox] }; await PauseAsync(job, "b"); await job.ContinueAsNewAsync(next);"""
    )]
    [TestCase(
        "warning 24",
        "await PauseAsync(job); foreach (string x in inbox.ToArray()) await PauseAsync(job, x); inbox = []; job.SetResult(inbox);"
    )]
    [TestCase("", """await job.WaitUntilAsync("votes", () => inbox.Count > 1); await PayAsync(job); inbox.Clear();""")]
    [TestCase("warning 27", "while (inbox.TryDequeue(out var x)) await PayAsync(job, x);")]
    [TestCase(
        "",
        """while (true) { while (inbox.TryDequeue(out var x)) await PayAsync(job, x); await job.WaitUntilAsync("w", () => inbox.Count > 0); }"""
    )]
    [TestCase(
        "warning 29",
        """await job.WaitUntilAsync("w", () => inbox.Count > order.Items.Length, Hour); job.SetResult(order);"""
    )]
    [TestCase("warning 24", Next + "await PauseAsync(job);")]
    [TestCase(
        "warning 24",
        Next + """await job.WaitForSignalAsync<Approval>(Forever); if (order.Id == "") return; job.SetResult(inbox);"""
    )]
    [TestCase("warning 24", "await PauseAsync(job); " + Next)]
    [TestCase("warning 24", "await PauseAsync(job); " + Next + "await job.ContinueAsNewAsync(order);")]
    [TestCase("", Next)]
    [TestCase("", Next + "await job.ContinueAsNewAsync(order);")]
    [TestCase(
        "",
        """while (await job.WaitUntilAsync("w", () => inbox.Count > 0, Hour)) await PauseAsync(job, inbox.Dequeue());"""
    )]
    [TestCase("", """await PauseAsync(job); await job.StepAsync("send", _ => shop.DoAsync(string.Concat(inbox)));""")]
    [TestCase("", """await job.WaitUntilAsync("votes", () => inbox.Count > 1); await PauseAsync(job);""")]
    public async Task A_queue_must_be_empty_or_passed_on(string findings, string body) =>
        Assert.That(await Snippet.Of(Inbox + body).FindingsAsync(), Is.EqualTo(findings));

    [TestCase(
        "warning 24",
        "List<Message> all = []; job.OnSignal<Message>(all.Add); await PauseAsync(job); await job.ContinueAsNewAsync(order);"
    )]
    [TestCase(
        "warning 24",
        "Mail mail = new(); job.OnSignal<Message>(_ => mail.Count()); await PauseAsync(job); await job.ContinueAsNewAsync(order);"
    )]
    [TestCase(
        "",
        "Mail mail = new(); job.OnSignal<Message>(_ => mail.Count()); await PauseAsync(job); await job.ContinueAsNewAsync(mail);"
    )]
    [TestCase(
        "",
        "int n = 0; job.OnSignal<Message>(m => { order = order with { Id = m.Text }; n++; }); await PauseAsync(job); await job.ContinueAsNewAsync(order);"
    )]
    [TestCase(
        "",
        """bool ok = false; var handler = job.OnSignal<Approval>(_ => ok = true); await job.WaitUntilAsync("w", () => ok); handler.Dispose(); await PauseAsync(job); await job.ContinueAsNewAsync(order);"""
    )]
    public async Task Continuing_as_new_must_keep_what_a_registered_handler_stores(string findings, string body) =>
        Assert.That(await Snippet.Of(body).FindingsAsync(), Is.EqualTo(findings));
}
