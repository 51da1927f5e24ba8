using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>
/// J6, J7: callers change a few jobs at random while workers fire their timers. The user may write only the queue's
/// keys, the ids are long, and the history is compacted. In the end, every job must end and leave no key.
/// </summary>
[OnEachStore]
internal sealed class JobKeyReuseTests
{
    [TestCase(5, Category = Tier.Full)]
    [TestCase(4, Category = Tier.Full)]
    [Needs(Need.Memory)]
    public async Task Every_job_ends_and_leaves_nothing_whatever_takes_its_key(int seed)
    {
        await using SuiteStore test = new(new LoomOptions { PasswordCost = 4 });

        // Only a replica can act as a user by its name, so a client runs without users.
        ILoomStore store = test.Store is LoomClient ? test.Store : await UserOfQueueAsync(test.Store);
        JobQueue jobs = new(store, "q");
        using CancellationTokenSource stop = new();
        JobWorkerOptions options = new()
        {
            SilenceTimeout = TimeSpan.FromDays(1),
            DoneRetention = TimeSpan.FromMinutes(1),
            IdRetention = TimeSpan.FromMinutes(2),
            DeadRetention = TimeSpan.FromMinutes(3),
        };
        Task[] runners = [.. Enumerable.Range(0, 2).Select(_ => jobs.RunWorkerAsync(HandleAsync, options, stop.Token))];

        Random random = new(seed);
        for (int i = 0; i < 1500; i++)
        {
            await ChangeAsync(test, jobs, random);
        }

        await test.RunJobsAsync(TimeSpan.FromHours(1));
        Assert.That(Keys(test.Store.Local()).Select(key => key.Replace("語", "", StringComparison.Ordinal)), Is.Empty);
        await stop.CancelAsync();
        await Task.WhenAll(runners).WaitAsync(Limit);
    }

    private static Task ChangeAsync(SuiteStore test, JobQueue jobs, Random random)
    {
        string key = new string('語', 480) + random.Next(3);
        string any = random.Next(3) == 0 ? key + "/:b" : key;
        JobOptions options = new()
        {
            Id = key,
            MaxAttempts = 2,
            Delay = TimeSpan.FromMinutes(random.Next(3) == 0 ? 3 : 0),
        };
        JobOptions own = options with
        {
            ReplaceExisting = random.Next(2) == 0,
            ConcurrencyKey = random.Next(2) == 0 ? "c" : null,
            OrderKey = random.Next(2) == 0 ? "o" : null,
            Deadline = random.Next(4) == 0 ? test.Store.Time.GetUtcNow().AddMinutes(4) : null,
        };
        return random.Next(12) switch
        {
            0 or 1 or 2 => jobs.TryEnqueueAsync(new Plan(random.Next(8), ""), own),
            3 => jobs.TryEnqueueAsync(new Plan(random.Next(8), new string('x', 600)), own),
            4 => jobs.CancelAsync(any),
            5 => RetryOrRestartAsync(jobs, any, topmost: key),
            6 => jobs.RemoveAsync(any),
            7 => jobs.PurgeAsync(random.GetItems([JobState.Waiting, JobState.Dead, JobState.Done], 1)[0]),
            8 => test.AdvanceAsync(TimeSpan.FromSeconds(random.Next(100))),
            9 => test.RunJobsAsync(),
            10 => CompactAsync(test.Store),
            _ => Task.Run(() => { }),
        };
    }

    private static async Task RetryOrRestartAsync(JobQueue jobs, string id, string topmost)
    {
        try
        {
            await jobs.RetryAsync(id);
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.RetryRefused)
        {
            await jobs.RestartAsync(topmost, repeatsSteps: true);
        }
    }

    /// <summary>It writes first, because the store refuses to compact one revision twice.</summary>
    private static async Task CompactAsync(ILoomStore store)
    {
        await store.PutAsync("other", 1);
        await store.DeleteAsync("other");
        await store.Local().Maintenance.CompactAsync(store.Local().Status.Revision);
    }

    private static async Task WorkflowAsync(WorkflowContext job, Plan plan)
    {
        await job.StepAsync("a", _ => Task.CompletedTask, undo: _ => Task.CompletedTask);
        if (plan.Number >= 4)
        {
            JobOptions late = new() { ConcurrencyKey = "c", Delay = TimeSpan.FromSeconds(30) };
            await job.CallChildAsync("b", plan with { Number = plan.Number - 4 }, plan.Number % 2 == 0 ? late : null);
        }

        job.SetResult(plan.Number % 3 == 0 ? throw new JobFailedException("no") : plan.Number);
    }

    /// <summary>From the number 2 on, a job has a step. From 4 on, it calls a child, and 0, 3 and 6 fail.</summary>
    private static async Task HandleAsync(JobContext job, CancellationToken token)
    {
        Plan plan = job.GetPayload<Plan>();
        await job.HeartbeatAsync(1, token);
        if (plan.Number >= 2)
        {
            await job.RunWorkflowAsync(flow => WorkflowAsync(flow, plan));
            return;
        }

        job.SetResult(plan.Number);
        if (plan.Number % 3 == 0)
        {
            await job.FailAsync("no", retry: true, token);
        }
    }

    private static async Task<ILoomStore> UserOfQueueAsync(ILoomStore store)
    {
        await store.Auth.AddRoleAsync("q");
        await store.Auth.GrantPermissionAsync("q", new(PermissionKind.ReadWrite, KeyRange.Prefix("loom/jobs/q/")));
        foreach (string name in (string[])["root", "q"])
        {
            await store.Auth.AddUserAsync(name, "a password");
            await store.Auth.GrantRoleAsync(name, name);
        }

        await store.Auth.EnableAsync();
        return store.As(LoomIdentity.FromUser("q"));
    }

    private sealed record Plan(int Number, string Padding);
}
