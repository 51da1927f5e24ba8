using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>Goal: a workflow sees each signal that its handlers take, and each timeout of its waits.</summary>
internal sealed class HandlerTests
{
    private const string Flag = "bool stop = false; job.OnSignal<Message>(_ => stop = true); ";
    private const string Inbox = "Queue<string> inbox = []; job.OnSignal<Message>(one => inbox.Enqueue(one.Text)); ";

    [TestCase("warning 24", "await PayAsync(job); await Next(); Task Next() => job.ContinueAsNewAsync(order);")]
    [TestCase("", "await PayAsync(job); if (!stop) await Next(); Task Next() => job.ContinueAsNewAsync(order);")]
    [TestCase(
        "",
        """await PayAsync(job); if (stop) { await PayAsync(job, "last"); return; } await job.ContinueAsNewAsync(order);"""
    )]
    [TestCase(
        "",
        """await PayAsync(job); if (stop) await PayAsync(job, "last"); else await job.ContinueAsNewAsync(order);"""
    )]
    [TestCase(
        "",
        """if (await job.WaitUntilAsync("w", () => stop, Hour)) return; await job.ContinueAsNewAsync(order);"""
    )]
    [TestCase(
        "",
        """for (int i = 0; ; i++) { if (i == 9) await job.ContinueAsNewAsync(order); await PayAsync(job, $"{i}"); if (stop) return; }"""
    )]
    [TestCase("warning 27", "if (!stop) await PayAsync(job);")]
    [TestCase("", """while (!stop) await job.WaitUntilAsync("w", () => stop, Hour);""")]
    [TestCase("", "stop = false; await PayAsync(job); job.SetResult(stop);")]
    [TestCase("warning 29", """await job.WaitUntilAsync("w", () => stop, Hour); await PayAsync(job);""")]
    [TestCase("", """await job.WaitUntilAsync("w", () => stop, Hour); if (stop) await PayAsync(job);""")]
    [TestCase("", """bool Stops() => stop; await job.WaitUntilAsync("w", Stops, Hour); job.SetResult(Stops());""")]
    public async Task A_flag_must_be_read_after_the_await_that_may_set_it(string findings, string body) =>
        Assert.That(await Snippet.Of(Flag + body).FindingsAsync(), Is.EqualTo(findings));

    [TestCase(
        "",
        "await PayAsync(job); while (inbox.TryDequeue(out var x)) await PayAsync(job, x); await job.ContinueAsNewAsync(order);"
    )]
    [TestCase(
        "",
        "await PayAsync(job); await Drain(); await job.ContinueAsNewAsync(order); async Task Drain() { while (inbox.TryDequeue(out var x)) await PayAsync(job, x); }"
    )]
    [TestCase(
        "warning 24",
        """bool stop = false; job.OnSignal<Message>(_ => stop = true); for (int i = 0; ; i++) { if (i > 1 && inbox.Count == 0) await job.ContinueAsNewAsync(order); await job.WaitUntilAsync("w", () => stop || inbox.Count > 0); await PayAsync(job, inbox.Dequeue()); }"""
    )]
    [TestCase(
        "warning 24",
        """await PayAsync(job); var next = order with { Items = [.. inbox] }; await PayAsync(job, "b"); await job.ContinueAsNewAsync(next);"""
    )]
    [TestCase(
        "warning 24",
        "await PayAsync(job); foreach (string x in inbox.ToArray()) await PayAsync(job, x); inbox = [];"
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
    public async Task A_queue_must_be_empty_or_passed_on(string findings, string body) =>
        Assert.That(await Snippet.Of(Inbox + body).FindingsAsync(), Is.EqualTo(findings));

    [TestCase(
        "warning 24",
        "List<Message> all = []; job.OnSignal<Message>(all.Add); await PayAsync(job); await job.ContinueAsNewAsync(order);"
    )]
    [TestCase(
        "warning 24",
        "Mail mail = new(); job.OnSignal<Message>(_ => mail.Count()); await PayAsync(job); await job.ContinueAsNewAsync(order);"
    )]
    [TestCase(
        "",
        "Mail mail = new(); job.OnSignal<Message>(_ => mail.Count()); await PayAsync(job); await job.ContinueAsNewAsync(mail);"
    )]
    [TestCase(
        "",
        "int n = 0; job.OnSignal<Message>(m => { order = order with { Id = m.Text }; n++; }); await PayAsync(job); await job.ContinueAsNewAsync(order);"
    )]
    [TestCase(
        "",
        """bool ok = false; var handler = job.OnSignal<Approval>(_ => ok = true); await job.WaitUntilAsync("w", () => ok); handler.Dispose(); await PayAsync(job); await job.ContinueAsNewAsync(order);"""
    )]
    public async Task Continuing_as_new_must_keep_what_a_registered_handler_stores(string findings, string body) =>
        Assert.That(await Snippet.Of(body).FindingsAsync(), Is.EqualTo(findings));
}
