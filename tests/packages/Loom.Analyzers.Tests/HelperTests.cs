using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>
/// Goal: helper classes and extension methods in other files are checked as workflow code, and their use is no mistake.
/// </summary>
internal sealed class HelperTests
{
    private const string Machine =
        """class Vm(WorkflowContext job, IShop shop) { string id; public Task AddAsync(string name) { id = name; return job.StepAsync(name, _ => shop.DoAsync(id), undo: _ => shop.DoAsync(id)); } }""";

    [Test]
    public async Task A_client_that_keeps_state_between_steps_gets_only_a_warning()
    {
        Snippet workflow = Snippet.Of(
            """
            Api api = new();
            await job.StepAsync("first", _ => api.CallAsync());
            await job.StepAsync("second", _ => api.CallAsync());
            """,
            otherFile: """public class Api { string token; public async Task CallAsync() { token ??= "t"; await Task.Yield(); } }"""
        );

        Assert.That(await workflow.FindingsAsync(), Is.EqualTo("warning 7, warning 7"));
    }

    [TestCase(
        """class Steps(WorkflowContext job, IShop shop) { public Task PayAsync() => job.StepAsync("pay", _ => SendAsync()); Task SendAsync() => shop.DoAsync(job.IdempotencyKey + DateTime.UtcNow); }""",
        "await new Steps(job, shop).PayAsync();"
    )]
    [TestCase(
        """interface ISteps { Task PauseAsync(); } class Steps(WorkflowContext job) : ISteps { public Task PauseAsync() => job.DelayAsync("pause", TimeSpan.Zero); }""",
        "ISteps steps = new Steps(job); await steps.PauseAsync();"
    )]
    [TestCase(
        """class Steps(WorkflowContext job, Order order) { public async Task AllAsync() { for (int i = 0; i < order.Items.Length; i++) { await job.CallChildAsync($"{i}", order.Items[i]); } } }""",
        "await new Steps(job, order).AllAsync();"
    )]
    [TestCase(
        "static class Steps { public static Task OnceAsync(this WorkflowContext job, string name, Func<Task> run) => job.StepAsync(name, _ => run()); }",
        """await job.OnceAsync("get", () => http.GetAsync($"/{Guid.NewGuid()}"));"""
    )]
    [TestCase(
        "static class Retry { public static async Task TwiceAsync(Func<int, Task> run) { try { await run(1); } catch (StepFailedException) { await run(2); } } }",
        """await Retry.TwiceAsync(n => PayAsync(job, $"{n}"));"""
    )]
    [TestCase(
        """class Deferred(WorkflowContext job, Func<Task> run) : IAsyncDisposable { public async ValueTask DisposeAsync() => await job.CleanUpAsync("release", run); }""",
        """await using Deferred release = new(job, () => PayAsync(job, "release")); await PayAsync(job);"""
    )]
    [TestCase(
        """static class Worker { static async Task RunAsync(JobContext job) { await Task.Delay(1); await job.RunWorkflowAsync(flow => Flow(flow)); } static Task Flow(WorkflowContext job) => job.DelayAsync("pause", TimeSpan.Zero); }""",
        "await PayAsync(job);"
    )]
    [TestCase(Machine, "foreach (string item in order.Items) { Vm vm = new(job, shop); await vm.AddAsync(item); }")]
    [TestCase(
        """static class Worker { static async Task RunAsync(JobContext[] all) { for (int i = 0; i < all.Length; i++) { await all[i].RunWorkflowAsync(job => job.StepAsync("a", _ => Task.Delay(i), undo: _ => Task.Delay(i))); } } }""",
        "await PayAsync(job);"
    )]
    public async Task A_right_helper_gets_no_finding(string helper, string body) =>
        Assert.That(await Snippet.Of(body, otherFile: helper).AnalyzeAsync(), Is.Empty);

    [TestCase(
        "warning 1",
        """class Steps(WorkflowContext job) { public Task PauseAsync() => job.DelayAsync("pause", DateTime.UtcNow.TimeOfDay); }""",
        "await new Steps(job).PauseAsync();"
    )]
    [TestCase(
        "warning 5",
        "class Steps(WorkflowContext job, IShop shop) { public Task PayAsync() => shop.DoAsync(job.Id); }",
        "await new Steps(job, shop).PayAsync();"
    )]
    [TestCase(
        "error 13",
        """class Steps(WorkflowContext job) { public Task PauseAsync() => job.DelayAsync("pause", TimeSpan.Zero); }""",
        "_ = new Steps(job).PauseAsync();"
    )]
    [TestCase(
        "error 12",
        """static class Steps { public static Task LimitAsync(this WorkflowContext job, Task task) => Task.WhenAny(task, job.DelayAsync("limit", TimeSpan.Zero)); }""",
        "await job.LimitAsync(PayAsync(job));"
    )]
    [TestCase(
        "warning 12",
        "static class Tasks { public static Task FirstAsync(Task a, Task b) => Task.WhenAny(a, b); }",
        """await Tasks.FirstAsync(PayAsync(job, "a"), PayAsync(job, "b"));"""
    )]
    [TestCase(
        "error 13",
        "static class Tasks { public static void Forget(this Task task) { } }",
        "PayAsync(job).Forget();"
    )]
    [TestCase(
        "error 14",
        """static class Steps { public static Task RefundAsync(this WorkflowContext job) => job.CallChildAsync("refund", 1); }""",
        "try { await PayAsync(job); } finally { await job.RefundAsync(); }"
    )]
    [TestCase(
        "error 15",
        "static class Steps { public static Task AddAsync(this WorkflowContext job, string name, Func<CancellationToken, Task> undo) => job.StepAsync(name, _ => Task.CompletedTask, undo); }",
        """for (int i = 0; i < 2; i++) { await job.AddAsync($"{i}", _ => shop.DoAsync($"{i}")); }"""
    )]
    [TestCase(
        "error 15",
        Machine,
        "Vm vm = new(job, shop); foreach (string item in order.Items) { await vm.AddAsync(item); }"
    )]
    public async Task A_mistake_with_a_helper_is_found(string findings, string helper, string body) =>
        Assert.That(await Snippet.Of(body, otherFile: helper).FindingsAsync(), Is.EqualTo(findings));

    [TestCase(
        """class Lease(WorkflowContext job, IShop shop) : IAsyncDisposable { ValueTask IAsyncDisposable.DisposeAsync() => new(job.StepAsync("release", _ => shop.DoAsync("release"))); }""",
        "new Lease(job, shop)"
    )]
    [TestCase(
        "class Deferred(Func<Task> run) : IAsyncDisposable { public async ValueTask DisposeAsync() => await run(); }",
        """new Deferred(() => PayAsync(job, "release"))"""
    )]
    public async Task A_step_in_a_dispose_becomes_a_clean_up(string helper, string resource) =>
        await Story.CheckFixAsync(
            Snippet.Of($"await using var held = {resource}; await PayAsync(job);", otherFile: helper),
            "error 14",
            "down pay; start; cancel => Cancelled: release"
        );

    [TestCase("private readonly Mail mail = new();", "mail.Count();", "")]
    [TestCase("private readonly Audit kept = audit;", "kept.Check(order);", "")]
    [TestCase("private readonly Audit kept = audit;", "kept.Note();", "warning 5")]
    [TestCase("private readonly IBank kept = bank;", "kept.Notify();", "warning 5")]
    [TestCase("private Task pay;", "pay = PayAsync(job);", "error 13")]
    [TestCase(
        "private string plan; private void Change(Message message) => plan = message.Text;",
        """job.OnSignal<Message>(Change); await job.StepAsync("bill", _ => shop.DoAsync(plan));""",
        "warning 27"
    )]
    public async Task A_field_is_state_of_the_workflow_unless_it_was_injected(
        string members,
        string body,
        string findings
    ) => Assert.That(await Snippet.Of(body, members: members).FindingsAsync(), Is.EqualTo(findings));
}
