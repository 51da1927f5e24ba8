using System.Collections.Concurrent;
using Loom.TestNodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;

namespace Loom.Jobs.Tests.Steps;

/// <summary>The samples of docs/embed/job-steps.md and of the README, compiled and run in a host.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class StepSampleTests
{
    [Test]
    public async Task A_cluster_is_built_after_its_approval_or_taken_back_without_one([Values] bool isApproved)
    {
        await using SuiteStore test = new();
        ILoomStore store = test.Store;
        Cloud cloud = new();
        using IHost host = await StartAsync(test, cloud);
        JobQueue jobs = store.Jobs(host.Services.GetRequiredService<JobQueue>().Name);

        // sample: kills
        test.KillsWorkerAfterEachStep = true;
        await jobs.EnqueueAsync(new CreateCluster("c7", Nodes: ["a", "b"]), new JobOptions { Id = "c7" });
        await test.RunJobsAsync(TimeSpan.FromDays(2)); // it waits for its approval
        // end
        if (isApproved)
        {
            // sample: signal
            await store.CommitAsync(t =>
            {
                t.Put("approvals/c7", "ann");
                t.Signal(jobs, "c7", new Approval(By: "ann"));
            });
            // end
        }

        await test.RunJobsAsync(TimeSpan.FromDays(1));

        Assert.That(
            store.Local().Get<Cluster>("clusters/c7"),
            Is.EqualTo(isApproved ? new Cluster("c7-net", "ann") : null)
        );
        Assert.That(cloud.Things.Keys, Is.EquivalentTo(isApproved ? (string[])["c7-net", "a", "b"] : []));
        Assert.That(store.Local().Range(KeyRange.Prefix("machines/")).KeyValues, Has.Count.EqualTo(isApproved ? 2 : 0));
        await host.StopAsync();
    }

    [TestCase("approve", JobState.Done)]
    [TestCase("withdraw", JobState.Cancelled)]
    [TestCase(null, JobState.Dead)]
    public async Task A_race_ends_the_job_as_its_winner_says(string? signal, JobState end)
    {
        await using StepQueue queue = new();
        JobQueue jobs = queue.Jobs;
        queue["main"] = async job =>
        {
            await queue.Step(job, "charge");

            // sample: race
            RaceWinner winner = await job.RaceAsync(
                "decision",
                () => job.WaitForSignalAsync<Approval>(TimeSpan.FromDays(3)),
                () => job.WaitForSignalAsync<Withdrawal>(Timeout.InfiniteTimeSpan)
            );
            if (winner.Index == 1)
            {
                throw new JobCanceledException("The customer has withdrawn the order.");
            }
            // end
        };
        Assert.That((await queue.BeginAsync()).WaitDescription, Is.EqualTo("signal 'approve#1', signal 'withdraw#1'"));

        await (
            signal switch
            {
                "approve" => jobs.SignalAsync(StepQueue.Id, new Approval("ann")),
                "withdraw" => jobs.SignalAsync(StepQueue.Id, new Withdrawal("ann")),
                _ => queue.Test.RunJobsAsync(TimeSpan.FromDays(3)),
            }
        );

        Assert.That((await queue.EndAsync()).Info.State, Is.EqualTo(end));
        Assert.That(queue.Notes, Is.EqualTo(end == JobState.Done ? "charge" : "charge, undo charge"));
    }

    [Test]
    public async Task Two_approvals_are_needed([Values("ann", "bob")] string second)
    {
        await using StepQueue queue = new(async job =>
        {
            // sample: handler
            HashSet<string> approvers = [];
            job.OnSignal<Approval>(approval => approvers.Add(approval.By));
            if (!await job.WaitUntilAsync("two approvals", () => approvers.Count >= 2, TimeSpan.FromDays(3)))
            {
                throw new JobFailedException("The order was not approved.");
            }
            // end
        });
        await queue.BeginAsync();

        await queue.Jobs.SignalAsync(StepQueue.Id, new Approval("ann"));
        await queue.Jobs.SignalAsync(StepQueue.Id, new Approval(second));

        await queue.ExpectAsync(
            second == "bob" ? JobState.Done : JobState.Dead,
            "",
            TimeSpan.FromDays(second == "bob" ? 0 : 3)
        );
    }

    [Test]
    [CountsRuns]
    public async Task The_scope_and_the_middleware_of_a_handler_end_when_its_job_waits_and_not_before_its_steps()
    {
        await using SuiteStore test = new();
        Cloud cloud = new();
        using IHost host = await StartAsync(test, cloud);

        await host.Services.GetRequiredService<JobQueue>().EnqueueAsync(new CreateCluster("c7", []));
        await test.RunJobsAsync();

        Assert.That(cloud.Notes, Is.EqualTo(["before", "after with c7-net", "disposed"]));
        await host.StopAsync();
    }

    [Test]
    public async Task A_host_refuses_a_child_that_it_cannot_run_in_its_own_queue()
    {
        await using SuiteStore test = new();
        using IHost host = await StartAsync(test, new Cloud(), handlesVms: false);
        JobQueue jobs = host.Services.GetRequiredService<JobQueue>();

        await jobs.EnqueueAsync(new CreateCluster("c7", ["a"]), new JobOptions { Id = "c7", MaxAttempts = 1 });

        await test.RunJobsAsync();

        Assert.That((await jobs.GetAsync("c7"))!.Info.Error, Does.Contain("name the queue"));
        await host.StopAsync();
    }

    private static async Task<IHost> StartAsync(SuiteStore test, Cloud cloud, bool handlesVms = true)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        LoomBuilder loom = builder
            .Services.AddSingleton(cloud)
            .AddLoom()
            .AddJobHandler<Provisioner>()
            .AddJobMiddleware<Around>();
        _ = (handlesVms ? loom.AddJobHandler<VmBuilder>() : loom).Services.UseSuiteStore(test);
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private sealed record CreateCluster(string Id, string[] Nodes);

    private sealed record CreateVm(string Node, string Subnet);

    private sealed record Cluster(string Subnet, string ApprovedBy);

    private sealed class Provisioner(Cloud cloud) : IWorkflow<CreateCluster>
    {
        // sample: steps
        public async Task RunAsync(CreateCluster order, WorkflowContext job)
        {
            string subnet = await job.StepAsync("network", order.Id, cloud.AddAsync, undo: (_, made, ct) =>
                cloud.DeleteAsync(made, ct)
            );
            await job.FanOutAsync("machines", order.Nodes, node =>
                job.CallChildAsync($"vm/{node}", new CreateVm(node, subnet))
            );
            Approval approval = await job.WaitForSignalAsync<Approval>(TimeSpan.FromDays(3));
            job.CommitWithCompletion(t => t.Put($"clusters/{order.Id}", new Cluster(subnet, approval.By)));
        }
        // end
    }

    private sealed class VmBuilder(Cloud cloud) : IWorkflow<CreateVm>
    {
        public async Task RunAsync(CreateVm vm, WorkflowContext job)
        {
            // sample: commit
            await job.StepAsync(
                "create",
                vm,
                async (input, ct) =>
                {
                    await cloud.AddVmAsync(input.Node, job.IdempotencyKey, ct);
                    job.CommitWithStep(t => t.Put($"machines/{input.Node}", input));
                },
                undo: async (input, ct) =>
                {
                    await cloud.DeleteAsync(input.Node, ct);
                    job.CommitWithStep(t => t.Delete($"machines/{input.Node}"));
                },
                new StepOptions { MaxAttempts = 5, Timeout = TimeSpan.FromMinutes(10) }
            );
            // end
        }
    }

    private sealed class Around(Cloud cloud) : IJobMiddleware, IDisposable
    {
        public async Task RunAsync(JobContext job, Func<Task> handler, CancellationToken cancellationToken)
        {
            cloud.Notes.Enqueue("before");
            await handler();
            cloud.Notes.Enqueue("after with " + string.Join(' ', cloud.Things.Keys));
        }

        public void Dispose() => cloud.Notes.Enqueue("disposed");
    }

    private sealed class Cloud
    {
        public ConcurrentDictionary<string, string> Things { get; } = [];

        public ConcurrentQueue<string> Notes { get; } = [];

        public async Task<string> AddAsync(string cluster, CancellationToken ct)
        {
            await AddVmAsync(cluster + "-net", "", ct);
            return cluster + "-net";
        }

        public Task<string> AddVmAsync(string name, string key, CancellationToken ct) =>
            Task.Run(() => Things[name] = key, ct);

        public Task<bool> DeleteAsync(string name, CancellationToken ct) =>
            Task.Run(() => Things.TryRemove(name, out _), ct);
    }
}
