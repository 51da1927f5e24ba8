using Loom.Store.Apply;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Jobs.Tests;

/// <summary>T8 on real members.</summary>
[Category(Tier.Slow)]
internal sealed class JobEvictionTests
{
    private static readonly JobWorkerOptions Options = new() { SilenceTimeout = TimeSpan.FromSeconds(4) };

    [Test]
    public Task A_worker_that_is_cut_off_is_cancelled_before_another_starts_its_job_with_the_same_attempt() =>
        OnClusterAsync(async cluster =>
        {
            using Relay relay = new(cluster.Follower.Endpoint);
            await using LoomClient client = cluster.Follower.Connect(options => options.Endpoints = [relay.Endpoint]);
            await using ManualWorker old = new JobQueue(client, "q").OpenManualWorker(Options);
            JobQueue jobs = new(cluster.Leader.Store, "q");
            await jobs.EnqueuePlainAsync();
            JobContext first = await old.NextAsync();
            await Wait.UntilAsync(() => !HeartbeatsAt(cluster.Leader).IsEmpty, "the leader has a heartbeat");
            await using ManualWorker next = jobs.OpenManualWorker(Options);

            relay.Freeze();
            JobContext second = await next.NextAsync();

            Assert.That(first.Held.Token.IsCancellationRequested, Is.True);
            Assert.That((second.Info.Attempts, second.Info.Takeovers), Is.EqualTo((1, 1)));
            await client.DisposeAsync();
        });

    [Test]
    public Task The_leader_ends_a_silent_lease_long_before_its_time_to_live() =>
        OnClusterAsync(async cluster =>
        {
            ILoomLeases leases = cluster.Follower.Store.Leases;
            LeaseGrant lease = await leases.GrantAsync(TimeSpan.FromHours(1));

            await leases.HeartbeatAsync(lease.Id, silenceMilliseconds: 100, default);

            await Wait.UntilAsync(async () => !(await leases.GetAsync(lease.Id)).Exists, "the lease has ended");
        });

    [Test]
    [Category(Tier.Full)]
    public Task A_worker_sends_heartbeats_only_while_it_holds_a_job() =>
        OnClusterAsync(async cluster =>
        {
            JobQueue jobs = new(cluster.Observer.Store, "q");
            await using ManualWorker worker = jobs.OpenManualWorker(Options);
            WorkerLease.Registration self = await worker.Parts.Lease.ForClaimAsync(default);
            for (int round = 0; round < 2; round++)
            {
                await jobs.EnqueuePlainAsync();
                JobContext job = await worker.NextAsync();
                await Wait.UntilAsync(() => !HeartbeatsAt(cluster.Leader).IsEmpty, "the leader has a heartbeat");
                await job.CompleteAsync();
                await job.Held.DisposeAsync();
                await Wait.UntilAsync(() => HeartbeatsAt(cluster.Leader).IsEmpty, "the timeout is withdrawn");
            }

            Assert.That(self.Lease.Lives, Is.True);
        });

    private static LeaseHeartbeats HeartbeatsAt(TestServer server) =>
        ((LoomStore)server.Store).Replica.Machine.Heartbeats;

    private static async Task OnClusterAsync(Func<ServerCluster, Task> test)
    {
        ServerCluster cluster = await ServerCluster.RentAsync();
        try
        {
            await test(cluster);
        }
        finally
        {
            await cluster.ReturnAsync();
        }
    }
}
