using System.Collections.Concurrent;
using System.Globalization;
using Loom.Jobs;
using Loom.Testing;
using NUnit.Framework;

namespace Loom.Analyzers.Tests.Support;

/// <summary>
/// Runs a snippet in a test store. A story is one line, such as <c>refuse ship; start => Dead: pay, refund</c>: what
/// happens to the job, then its state and what the shop has done. Actions that " &amp; " joins may come in any order.
/// </summary>
internal sealed class Story(LoomTestStore test, Type workflow)
{
    private const string Id = "order";

    private static readonly Order Payload = new(Id, ["a", "b", "c"], default);

    private readonly JobQueue jobs = test.Store.Jobs("orders");
    private readonly ConcurrentDictionary<string, Func<Exception>> failures = [];
    private readonly ConcurrentQueue<(string Key, string Action)> done = [];
    private readonly List<string> payees = ["a", "b"];
    private int price = 100;

    /// <summary>Checks each story twice: on one worker, and with a takeover and a replay after each step.</summary>
    public static async Task CheckAsync(Snippet snippet, IEnumerable<string> stories)
    {
        Type workflow = await snippet.LoadAsync();
        foreach (string story in stories)
        {
            foreach (bool kills in new[] { false, true })
            {
                await using LoomTestStore test = new()
                {
                    KillsWorkerAfterEachStep = kills,
                    ReplaysAfterEachStep = kills,
                };
                await new Story(test, workflow).CheckAsync(story, await snippet.BodyAsync());
            }
        }
    }

    /// <summary>
    /// Checks that a snippet gets these findings, and that their fixes make it silent and the story true.
    /// </summary>
    public static async Task CheckFixAsync(Snippet wrong, string findings, string story)
    {
        Assert.That(await wrong.FindingsAsync(), Is.EqualTo(findings));
        await CheckAsync(await wrong.FixAllAsync(), [story]);
    }

    private async Task CheckAsync(string story, string code)
    {
        string[] halves = story.Split(" => ");
        using CancellationTokenSource stop = new();
        JobWorkerOptions options = new() { DoneRetention = TimeSpan.FromDays(1) };
        Task worker = jobs.RunWorkerAsync((job, _) => job.RunWorkflowAsync(RunAsync), options, stop.Token);
        foreach (string[] words in halves[0].Split("; ").Select(one => one.Split(' ', 2)))
        {
            await PlayAsync(words[0], words[^1]);
            await test.RunJobsAsync();
        }

        JobInfo info = (await jobs.GetAsync(Id))!.Info;
        await stop.CancelAsync();
        await worker;

        // A job that is done must not call for a person, unless its story says so.
        string state = info is { State: JobState.Done, IsHalfDone: true } ? "Half done" : $"{info.State}";
        Assert.That(
            $"{state}: {ActionsGroupedLike(halves[1])}".TrimEnd(),
            Is.EqualTo(halves[1]),
            $"{story}\nkills: {test.KillsWorkerAfterEachStep}, error: {info.Error}\n{code}"
        );
    }

    private async Task PlayAsync(string verb, string argument)
    {
        switch (verb)
        {
            case "start":
                await jobs.EnqueueAsync(Payload, new JobOptions { Id = Id });
                break;
            case "hours":
                await test.RunJobsAsync(TimeSpan.FromHours(double.Parse(argument, CultureInfo.InvariantCulture)));
                break;
            case "approve":
                await jobs.SignalAsync(Id, new Approval(argument));
                break;
            case "send":
                await jobs.SignalAsync(Id, new Message(argument));
                break;
            case "address":
                await jobs.SignalAsync(Id, new Message(argument), new SignalOptions { Key = argument });
                break;
            case "deliver":
                await jobs.SignalOrEnqueueAsync(Payload, new JobOptions { Id = Id }, new Message(argument));
                break;
            case "cancel":
                await jobs.CancelAsync(Id);
                break;
            case "retry" when (await jobs.GetAsync(Id))!.Info.RetryRefusal is not null:
                await Assert.CatchAsync<LoomException>(() => jobs.RetryAsync(Id));
                break;
            case "retry":
                await jobs.RetryAsync(Id);
                break;
            case "resume":
                await jobs.RetryAfterCleanUpAsync(Id);
                break;
            case "refuse":
                failures[argument] = () => new JobFailedException("The shop refuses it for good.");
                break;
            case "down":
                failures[argument] = () => new IOException("The shop is unavailable.");
                break;
            case "slow":
                failures[argument] = () => new TaskCanceledException("The shop has not answered in time.");
                break;
            case "reorder":
                payees.Reverse();
                break;
            case "up":
                failures.TryRemove(argument, out _);
                break;
            case "price":
                price = int.Parse(argument, CultureInfo.InvariantCulture);
                break;
            default:
                throw new ArgumentException($"A story has no verb '{verb}'.", nameof(verb));
        }
    }

    private string ActionsGroupedLike(string expected)
    {
        // Like a real service, the shop knows a repeated attempt by its idempotency key.
        IEnumerable<string> rest = done.Distinct().Select(one => one.Action);
        List<string> groups = [];
        foreach (int size in expected.Split(", ").Select(group => group.Split(" & ").Length))
        {
            groups.Add(string.Join(" & ", rest.Take(size).Order(StringComparer.Ordinal)));
            rest = rest.Skip(size);
        }

        return string.Join(", ", groups.Concat(rest));
    }

    private Task RunAsync(WorkflowContext job)
    {
        // The other services are only for snippets that do not run.
        object?[] services = new object?[workflow.GetConstructors()[0].GetParameters().Length];
        services[0] = new Shop(this, job);
        return ((IWorkflow<Order>)Activator.CreateInstance(workflow, services)!).RunAsync(job.GetPayload<Order>(), job);
    }

    private sealed class Shop(Story story, WorkflowContext job) : IShop
    {
        public int Price => story.price;

        public IReadOnlyList<string> Payees => [.. story.payees];

        public Task<string> DoAsync(string action)
        {
            if (story.failures.TryGetValue(action, out Func<Exception>? failure))
            {
                throw failure();
            }

            story.done.Enqueue((job.IdempotencyKey, action));
            return Task.FromResult(action);
        }
    }
}
