using Loom.Raft;
using Loom.Store.Hosting;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using NUnit.Framework;
using static Loom.Store.Tests.Jobs.JobTesting;

namespace Loom.Store.Tests.Jobs;

/// <summary>J2, J3: writes of a worker whose response is lost, or that the store refuses.</summary>
internal sealed class JobResponseTests
{
    private static readonly JobWorkerOptions Patient = new() { TimeToLive = TimeSpan.FromHours(1) };

    [Test]
    public async Task A_claim_whose_answer_was_lost_is_found_and_run([Values] bool deduplicated)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        LoomJobs jobs = new(store, "q");
        await using JobWorker worker = jobs.OpenWorker(Patient);
        await worker.NothingIsDueAsync(jobs);
        string id = (await jobs.EnqueueAsync(B("p"))).Id;
        node.Deduplicates = deduplicated;
        node.LostResponse = deduplicated ? null : Once();
        await using JobClaim job = await worker.NextAsync();
        node.Deduplicates = false;
        Assert.That((job.Id, S(job.Payload), (await jobs.InfoAsync(id)).Attempts), Is.EqualTo((id, "p", 1)));
        await job.CompleteAsync();
    }

    [Test]
    public async Task A_completion_without_an_answer_is_applied_once_and_reported_as_done([Values] bool wasApplied)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        LoomJobs jobs = new(store, "q");
        await using JobWorker worker = jobs.OpenWorker(Patient);
        await worker.NothingIsDueAsync(jobs);
        await jobs.EnqueueAsync(default);
        await using JobClaim job = await worker.NextAsync();
        Func<RaftException?> lose = Once();
        (node.LostResponse, node.Fault) = wasApplied
            ? (lose, null)
            : ((Func<RaftException?>?)null, (Func<bool, RaftException?>?)(_ => lose()));
        TransactionResult result = await job.CompleteAsync(t => t.Put(B("result"), default), job.Lost);
        Assert.That(result.Succeeded);
        Assert.That(
            store.Get(B("result")),
            Has.Property("Version").EqualTo(1).And.Property("ModRevision").EqualTo(result.Revision)
        );
    }

    [Test]
    public async Task A_completion_without_an_answer_is_not_reported_as_done_if_the_job_was_cancelled_instead()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        LoomJobs jobs = new(store, "q");
        await using JobWorker worker = jobs.OpenWorker(Patient);
        await worker.NothingIsDueAsync(jobs);
        string id = (await jobs.EnqueueAsync(default)).Id;
        await using JobClaim job = await worker.NextAsync();
        await jobs.CancelAsync(id);
        node.LostResponse = Once();
        Assert.That(async () => await job.CompleteAsync(), Throws.TypeOf<FenceLostException>());
    }

    [Test]
    public async Task A_worker_whose_leases_were_revoked_takes_new_ones()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        LoomJobs jobs = new(store, "q");
        await using JobWorker worker = jobs.OpenWorker(Patient);
        await worker.NothingIsDueAsync(jobs);
        foreach (long lease in (await store.Leases.ListAsync()).Ids)
        {
            await store.Leases.RevokeAsync(lease);
        }

        await worker.NothingIsDueAsync(jobs);
    }

    [Test]
    public async Task A_job_is_given_back_on_a_store_without_space()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        LoomJobs jobs = new(store, "q");
        await using JobWorker worker = jobs.OpenWorker(Patient);
        string first = (await jobs.EnqueueAsync(default)).Id;
        string second = (await jobs.EnqueueAsync(default)).Id;
        JobClaim given = await worker.NextAsync();
        await using JobClaim kept = await worker.NextAsync();
        await store.Maintenance.RaiseAlarmAsync(AlarmKind.NoSpace, store.Status.Raft.MemberId);
        await given.DisposeAsync();
        Assert.That(await jobs.IdsAsync(JobState.Waiting), Is.EqualTo((string[])[first]));
        Assert.That(await jobs.IdsAsync(JobState.Running), Is.EqualTo((string[])[second]));
        Assert.That(kept.Lost.IsCancellationRequested, Is.False);
    }

    /// <summary>J3. The worker's other job shows that the lease was given up: nothing else cancels its token.</summary>
    [Test]
    public async Task A_worker_that_can_neither_find_a_claim_nor_give_it_back_gives_up_its_lease(
        [Values] bool atTheClaim
    )
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        LoomJobs jobs = new(store, "q");
        await using JobWorker worker = jobs.OpenWorker(Patient);
        await jobs.EnqueueAsync(default);
        await using JobClaim other = await worker.NextAsync();
        string id = (await jobs.EnqueueAsync(default)).Id;
        Func<bool, RaftException?> refuse = _ => new RaftException(RaftErrorCode.Stopped, "refused");
        Task<JobClaim>? waiting = null;
        if (atTheClaim)
        {
            node.LostResponse = () =>
            {
                node.Fault = refuse;
                return Once()();
            };
            waiting = worker.NextAsync();
        }
        else
        {
            JobClaim job = await worker.NextAsync();
            node.Fault = refuse;
            await job.DisposeAsync();
        }

        await CancelledAsync(other.Lost);
        (node.Fault, node.LostResponse) = (null, null);
        Assert.That(
            (await jobs.InfoAsync(id)).State,
            Is.EqualTo(JobState.Running),
            "the claim stands without a holder"
        );
        await jobs.EnqueueAsync(default);
        await (waiting ?? worker.NextAsync());
        await Wait.UntilAsync(
            async () => (await jobs.IdsAsync(JobState.Running)).Length == 1,
            "the old lease is revoked"
        );
    }

    [Test]
    public async Task An_unexpected_fault_of_a_worker_does_not_end_its_host()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        FailingOnce logs = new();
        using JobWorkerService service = new(
            new LoomJobs(store, "q"),
            new ServiceCollection().BuildServiceProvider(),
            new QueueHandlers("q") { Options = { LoggerFactory = logs } }
        );
        await service.StartAsync(default);
        await Wait.UntilAsync(
            () => Task.FromResult(logs.Calls > 1 || service.ExecuteTask!.IsCompleted),
            "the fault is logged"
        );
        await service.StopAsync(default);
        Assert.That(service.ExecuteTask!.Exception, Is.Null);
    }

    private sealed class FailingOnce : ILoggerFactory
    {
        private int calls;

        public int Calls => Volatile.Read(ref calls);

        public ILogger CreateLogger(string categoryName) =>
            Interlocked.Increment(ref calls) == 1
                ? throw new InvalidOperationException("unexpected")
                : NullLogger.Instance;

        public void AddProvider(ILoggerProvider provider) { }

        public void Dispose() { }
    }

    private static Func<RaftException?> Once()
    {
        int calls = 0;
        return () =>
            Interlocked.Increment(ref calls) == 1
                ? new RaftException(RaftErrorCode.DeadlineExceeded, "lost", WriteOutcome.Unknown)
                : null;
    }
}
