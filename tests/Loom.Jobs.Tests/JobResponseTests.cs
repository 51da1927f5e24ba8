using Loom.Raft;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>J2, J3: writes of a worker whose response is lost, or that the store refuses.</summary>
[OnEachStore]
internal sealed class JobResponseTests
{
    private static readonly JobWorkerOptions Patient = new() { SilenceTimeout = TimeSpan.FromHours(1) };

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_claim_whose_answer_was_lost_is_found_and_run([Values] bool deduplicated)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        JobQueue jobs = new(store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker(Patient);
        await worker.NothingIsDueAsync(jobs);
        string id = await jobs.EnqueuePlainAsync(B("p"));
        node.Deduplicates = deduplicated;
        node.LostResponse = deduplicated ? null : Once();
        JobContext job = await worker.NextAsync();
        node.Deduplicates = false;
        Assert.That((job.Id, S(job.Payload), (await jobs.InfoAsync(id)).Attempts), Is.EqualTo((id, "p", 1)));
        await job.CompleteAsync();
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_completion_without_an_answer_is_applied_once_and_reported_as_done([Values] bool wasApplied)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        JobQueue jobs = new(store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker(Patient);
        await worker.NothingIsDueAsync(jobs);
        await jobs.EnqueuePlainAsync();
        JobContext job = await worker.NextAsync();
        Func<RaftException?> lose = Once();
        (node.LostResponse, node.Fault) = wasApplied
            ? (lose, null)
            : ((Func<RaftException?>?)null, (Func<bool, RaftException?>?)(_ => lose()));
        await job.CompleteAsync(t => t.Put("result", 1), job.Held.Token);
        Assert.That(
            store.Get(B("result")),
            Has.Property("Version")
                .EqualTo(1)
                .And.Property("ModRevision")
                .EqualTo(store.Get(jobs.Keys.Done[job.Id])!.ModRevision)
        );
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_completion_without_an_answer_is_not_reported_as_done_if_the_job_was_cancelled_instead()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        JobQueue jobs = new(store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker(Patient);
        await worker.NothingIsDueAsync(jobs);
        string id = await jobs.EnqueuePlainAsync();
        JobContext job = await worker.NextAsync();
        await jobs.CancelAsync(id);
        node.LostResponse = Once();
        Assert.That(async () => await job.CompleteAsync(), Throws.TypeOf<FenceLostException>());
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task The_first_completion_outlasts_a_refusal_of_the_lease_that_keeps_its_job()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        JobQueue jobs = new(store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker(Patient);
        await jobs.EnqueuePlainAsync();
        JobContext job = await worker.NextAsync();
        Func<RaftException?> lose = Once();
        node.Fault = isWrite => isWrite ? lose() : null;
        await job.CompleteAsync();
        Assert.That((await jobs.InfoAsync(job.Id)).State, Is.EqualTo(JobState.Done));
    }

    [Test]
    public async Task A_worker_whose_leases_were_revoked_takes_new_ones()
    {
        ILoomStore store = SuiteStore.Open();
        JobQueue jobs = new(store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker(Patient);
        await worker.NothingIsDueAsync(jobs);
        foreach (LeaseId lease in (await store.Leases.ListAsync()).Ids)
        {
            await store.Leases.RevokeAsync(lease);
        }

        await worker.NothingIsDueAsync(jobs);
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_job_that_a_full_store_does_not_take_back_returns_when_there_is_space()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker(Patient);
        string first = await jobs.EnqueuePlainAsync();
        string second = await jobs.EnqueuePlainAsync();
        JobContext given = await worker.NextAsync();
        JobContext kept = await worker.NextAsync();
        await test.Store.Local().Maintenance.RaiseAlarmAsync(AlarmKind.NoSpace, new MemberId(1));
        await given.Held.DisposeAsync();
        await test.AdvanceAsync(TimeSpan.FromMinutes(1));

        await test.Store.Local().Maintenance.DisarmAlarmAsync(AlarmKind.NoSpace, new MemberId(1));
        await test.AdvanceAsync(TimeSpan.FromSeconds(10));
        Assert.That(
            await jobs.InfoAsync(first),
            Has.Property("State").EqualTo(JobState.Waiting).And.Property("Attempts").Zero
        );
        Assert.That(await jobs.IdsAsync(JobState.Running), Is.EqualTo((string[])[second]));
        Assert.That(kept.Held.Token.IsCancellationRequested, Is.False);
    }

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task A_claim_that_could_not_be_given_back_returns_later_and_the_other_jobs_of_its_worker_go_on()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        JobQueue jobs = new(store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker(Patient);
        await jobs.EnqueuePlainAsync();
        JobContext other = await worker.NextAsync();
        string id = await jobs.EnqueuePlainAsync();
        JobContext job = await worker.NextAsync();
        node.Fault = isWrite => isWrite ? new RaftException(RaftErrorCode.Stopped, "refused") : null;
        await job.Held.DisposeAsync();
        Assert.That(
            (await jobs.InfoAsync(id)).State,
            Is.EqualTo(JobState.Running),
            "the claim stands without a holder"
        );

        node.Fault = null;
        JobContext again = await worker.NextAsync();
        Assert.That((again.Id, again.Info.Attempts), Is.EqualTo((id, 1)));
        await other.CompleteAsync();
    }

    [Test]
    public async Task An_unexpected_fault_of_a_worker_does_not_end_its_host()
    {
        ILoomStore store = SuiteStore.Open();
        FailingOnce logs = new();
        using JobWorkerService service = new(
            new JobQueue(store, "q"),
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
