using System.Collections.Concurrent;
using Loom.TestNodes;
using Microsoft.Extensions.DependencyInjection;
using NUnit.Framework;

namespace Loom.Jobs.Tests.Steps;

/// <summary>What a host adds to a workflow: its services, and the version of its class.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class WorkflowHostTests
{
    private const int Steps = 20;

    [Test]
    public async Task Steps_that_run_side_by_side_each_have_their_own_scope()
    {
        await using SuiteStore test = new();
        ConcurrentQueue<int> saved = [];
        await using WorkflowHost host = await WorkflowHost.StartAsync(test, loom =>
            loom.AddJobHandler<Importer>().Services.AddScoped(_ => new UnitOfWork(saved))
        );

        await host.Jobs.EnqueueAsync(new Import());
        await test.RunJobsAsync();

        Assert.That(saved, Is.EquivalentTo(Enumerable.Range(0, Steps)));
    }

    [Test]
    public async Task A_workflow_that_takes_a_scoped_service_keeps_its_host_from_starting()
    {
        await using SuiteStore test = new();

        InvalidOperationException? refusal = await Assert.CatchAsync<InvalidOperationException>(() =>
            WorkflowHost.StartAsync(test, loom =>
                loom.AddJobHandler<SharingImporter>().Services.AddScoped(_ => new UnitOfWork([]))
            )
        );

        Assert.That(refusal!.Message, Does.Contain(nameof(UnitOfWork)).And.Contain("job.Services"));
    }

    [Test]
    public async Task A_workflow_that_takes_the_provider_of_its_scope_is_refused_too()
    {
        await using SuiteStore test = new();

        InvalidOperationException? refusal = await Assert.CatchAsync<InvalidOperationException>(() =>
            WorkflowHost.StartAsync(test, loom => loom.AddJobHandler<LocatingImporter>())
        );

        Assert.That(refusal!.Message, Does.Contain("job.Services"));
    }

    [Test]
    public async Task The_start_of_a_new_version_wakes_a_job_whose_wait_it_has_dropped()
    {
        await using SuiteStore test = new();
        await using (WorkflowHost old = await WorkflowHost.StartAsync(test, loom => loom.AddJobHandler<Waiter>()))
        {
            await old.Jobs.EnqueueAsync(new Import(), new JobOptions { Id = "i" });
            await test.RunJobsAsync(TimeSpan.FromDays(1));
        }

        await using WorkflowHost host = await WorkflowHost.StartAsync(test, loom => loom.AddJobHandler<NoWaiter>());

        JobDetails? job = await host.Jobs.WaitForCompletionAsync("i").WaitAsync(Loom.TestSupport.Wait.Timeout);
        Assert.That(job!.Info.State, Is.EqualTo(JobState.Done));
    }

    private sealed record Import;

    /// <summary>As a DbContext, it saves all rows that were added to it.</summary>
    private sealed class UnitOfWork(ConcurrentQueue<int> saved)
    {
        private readonly ConcurrentQueue<int> added = [];

        public async Task AddAndSaveAsync(int row)
        {
            added.Enqueue(row);
            await Task.Yield();
            added.ToList().ForEach(saved.Enqueue);
        }
    }

    private sealed class Importer : IWorkflow<Import>
    {
        public Task RunAsync(Import payload, WorkflowContext job) =>
            Task.WhenAll(
                Enumerable
                    .Range(0, Steps)
                    .Select(row =>
                        job.StepAsync($"{row}", _ => job.Services.GetRequiredService<UnitOfWork>().AddAndSaveAsync(row))
                    )
            );
    }

    private sealed class SharingImporter(UnitOfWork work) : IWorkflow<Import>
    {
        public Task RunAsync(Import payload, WorkflowContext job) => job.StepAsync("row", _ => work.AddAndSaveAsync(1));
    }

    private sealed class LocatingImporter(IServiceProvider services) : IWorkflow<Import>
    {
        public Task RunAsync(Import payload, WorkflowContext job) =>
            job.StepAsync("row", _ => services.GetRequiredService<UnitOfWork>().AddAndSaveAsync(1));
    }

    private sealed class Waiter : IWorkflow<Import>
    {
        public Task RunAsync(Import payload, WorkflowContext job) => job.DelayAsync("pause", TimeSpan.FromDays(30));
    }

    [JobVersion(2)]
    private sealed class NoWaiter : IWorkflow<Import>
    {
        public Task RunAsync(Import payload, WorkflowContext job)
        {
            job.DropStep("pause");
            return Task.CompletedTask;
        }
    }
}
