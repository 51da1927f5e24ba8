using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Maintenance;
using Loom.Store.Rules;
using Loom.Store.State;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;
using NUnit.Framework;

namespace Loom.Jobs.Tests;

/// <summary>T8: when the leader ends the lease of a silent worker. Each heartbeat is of term 1, and asks for 1 s.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SilentLeasesTests
{
    private readonly FakeTimeProvider time = new(DateTimeOffset.MinValue);
    private readonly LeaseHeartbeats heartbeats;
    private readonly SilentLeases detector;

    public SilentLeasesTests()
    {
        heartbeats = new(time);
        detector = new(heartbeats, _ => TimeSpan.Zero);
    }

    private TimeSpan Now => time.GetElapsedTime(0);

    [TestCase(1000, ExpectedResult = 1600)]
    [TestCase(0, ExpectedResult = 1600)]
    [TestCase(Timeout.Infinite, ExpectedResult = null)]
    public double? A_renewal_restarts_the_timeout_or_withdraws_it(int silence)
    {
        Renew(1000);
        Assert.That(EvictionBefore(500, ledTerm: 1), Is.Null);
        Renew(silence);
        return EvictionBefore(9000, ledTerm: 1);
    }

    [Test]
    public void An_ordinary_lease_has_no_timeout()
    {
        Renew(0);
        Assert.That(heartbeats.IsEmpty, Is.True);
    }

    [TestCase(400, ExpectedResult = 1100)]
    [TestCase(3000, ExpectedResult = 5200)]
    public double? A_short_election_adds_no_time_and_after_a_long_one_workers_may_come_back(int election)
    {
        Assert.That(EvictionBefore(election, ledTerm: null), Is.Null);
        Renew(1000);
        return EvictionBefore(9000, ledTerm: 2);
    }

    [Test]
    public void A_leader_that_was_paused_does_not_blame_the_workers()
    {
        Renew(1000);
        Assert.That(EvictionBefore(200, ledTerm: 1), Is.Null);
        time.Advance(TimeSpan.FromMilliseconds(1800));
        Assert.That(EvictionBefore(9000, ledTerm: 1), Is.EqualTo(4200));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_renewal_that_enters_the_log_before_the_eviction_saves_the_lease([Values] bool isRenewed)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        LeaseId lease = (await store.Leases.GrantAsync(TimeSpan.FromDays(1))).Id;
        await store.Leases.HeartbeatAsync(lease, int.MaxValue, default);
        LastHeartbeat seen = store.Replica.Machine.Heartbeats.FindAll(_ => true).Single();
        if (isRenewed)
        {
            await store.Leases.KeepAliveAsync(lease);
        }

        LeaseExpireCommand eviction = new(node.Status.Term, [lease.Number]) { SilentExpiries = [seen.Expiry] };
        await store.Replica.ProposeAsync(eviction, CancellationToken.None);
        Assert.That((await store.Leases.GetAsync(lease)).Exists, Is.EqualTo(isRenewed));
        Assert.That(store.Replica.Machine.Heartbeats.IsEmpty, Is.EqualTo(!isRenewed));
    }

    /// <summary>The entry also names lease 6, whose renewal is refused.</summary>
    private void Renew(int silence)
    {
        LeaseRenewCommand command = new([6, 7]) { SilenceMilliseconds = [1, silence] };
        heartbeats.Note(command, [new LeaseChange(Lease.From(7, 4, 0), Ends: false)], index: 1, term: 1);
    }

    private double? EvictionBefore(int milliseconds, long? ledTerm)
    {
        for (; Now.TotalMilliseconds < milliseconds; time.Advance(detector.NextCheck - Now))
        {
            if (detector.Check(Now, ledTerm) is not null)
            {
                return Now.TotalMilliseconds;
            }
        }

        return null;
    }
}
