using NUnit.Framework;

namespace Loom.Jobs.Tests;

/// <summary>T8: when a worker sends heartbeats, and when it gives its lease up.</summary>
internal sealed class HeartbeatPlanTests
{
    [Test]
    public void The_timeout_counts_from_when_the_last_confirmed_heartbeat_was_sent()
    {
        HeartbeatPlan plan = new(Ms(1000), Ms(0));
        plan.NoteResponse(plan.Next(Ms(100), isBusy: true), Ms(100), isConfirmed: true, Ms(800));
        plan.NoteResponse(plan.Next(Ms(900), isBusy: true), Ms(900), isConfirmed: false, Ms(950));

        Assert.That(plan.Next(Ms(1099), isBusy: true), Is.EqualTo(HeartbeatOrder.Beat));
        Assert.That(plan.NextAt, Is.EqualTo(Ms(1100)));
        Assert.That(plan.Next(Ms(1100), isBusy: true), Is.EqualTo(HeartbeatOrder.GiveUp));
    }

    [Test]
    public void An_idle_worker_rests_only_after_a_withdrawal_that_no_heartbeat_can_follow()
    {
        HeartbeatPlan plan = new(Ms(1000), Ms(0));
        HeartbeatOrder beat = plan.Next(Ms(0), isBusy: true);
        HeartbeatOrder early = plan.Next(Ms(300), isBusy: false);
        plan.NoteResponse(beat, Ms(0), isConfirmed: true, Ms(310));
        plan.NoteResponse(early, Ms(300), isConfirmed: true, Ms(320));
        Assert.That(plan.Next(Ms(400), isBusy: false), Is.EqualTo(HeartbeatOrder.Withdraw));

        plan.NoteResponse(HeartbeatOrder.Withdraw, Ms(400), isConfirmed: true, Ms(410));
        Assert.That(plan.Next(Ms(500), isBusy: false), Is.EqualTo(HeartbeatOrder.Rest));
    }

    [Test]
    public void Each_false_alarm_pauses_the_heartbeats_for_longer_until_a_day_has_had_none()
    {
        HeartbeatBackoff backoff = new();
        double[] minutes = [.. Enumerable.Range(0, 8).Select(_ => backoff.NoteFalseAlarm(backoff.Until).TotalMinutes)];

        Assert.That(minutes, Is.EqualTo(new double[] { 1, 4, 16, 64, 256, 1024, 1440, 1440 }));
        Assert.That(backoff.NoteFalseAlarm(backoff.Until + TimeSpan.FromHours(25)).TotalMinutes, Is.EqualTo(1));
    }

    private static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);
}
