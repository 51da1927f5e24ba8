using Loom.Raft.Model;
using Loom.Raft.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>When a wait counts as a stall (N7). Times are in arbitrary units, with a shortest limit of 10.</summary>
internal sealed class ProgressTimerTests
{
    [Test]
    public void Work_that_completes_is_never_overdue()
    {
        ProgressTimer timer = new(10, 200);
        for (long now = 0; now < 100; now += 5)
        {
            timer.Tick(now, hasWork: true, completedSoFar: now);
            Assert.That(timer.Stall(StallCause.Disk)!.OverdueAt, Is.GreaterThan(now + 5));
        }
    }

    [Test]
    public void Callers_that_give_up_early_are_no_progress_and_an_idle_replica_recovers()
    {
        ProgressTimer timer = new(10, 200);
        for (long now = 0; now <= 12; now += 3)
        {
            timer.Tick(now, hasWork: true, 0);
            timer.Tick(now + 1, hasWork: false, 0);
        }

        Assert.That(timer.Stall(StallCause.LinkToLeader)?.OverdueAt, Is.EqualTo(10));
        timer.Tick(30, hasWork: false, 0);
        Assert.That(timer.Stall(StallCause.LinkToLeader), Is.Null);
    }

    [TestCase(1, 10)]
    [TestCase(2, 100)]
    public void Steady_slowness_raises_the_limit_and_one_outage_does_not(int slowWaits, long limit)
    {
        ProgressTimer timer = new(10, 200);
        timer.Tick(0, hasWork: true, 0);
        for (int done = 1; done <= slowWaits; done++)
        {
            timer.Tick(50 * done, hasWork: true, done);
        }

        Assert.That(timer.Stall(StallCause.Disk)!.OverdueAt, Is.EqualTo((50 * slowWaits) + limit));
    }
}
