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

    /// <summary>A paused process sends nothing. In an outage it sends, and nothing is confirmed.</summary>
    [Test]
    public void By_default_a_worker_sits_out_15_s_of_silence_at_any_phase([Values] bool isPaused)
    {
        for (int from = 0; from < 4000; from += 37)
        {
            Assert.That(Simulate(Ms(from), Ms(from + 15_000), isPaused).GaveUp, Is.False, $"from {from} ms");
            Assert.That(Simulate(Ms(from), Ms(from + 17_500), isPaused).GaveUp, Is.True, $"from {from} ms");
        }
    }

    [Test]
    public void By_default_a_busy_worker_sends_35_heartbeats_a_minute() =>
        Assert.That(Simulate(Ms(0), Ms(0), isPaused: false), Is.EqualTo((false, 35)));

    /// <summary>Runs a busy worker for a minute. A response takes 200 ms, and none comes during the silence.</summary>
    private static (bool GaveUp, int Beats) Simulate(TimeSpan silentFrom, TimeSpan silentUntil, bool isPaused)
    {
        HeartbeatPlan plan = new(new JobWorkerOptions().SilenceTimeout, Ms(0));
        Queue<TimeSpan> sent = [];
        int beats = 0;
        for (TimeSpan now = Ms(0); now < Ms(60_000); now += Ms(10))
        {
            bool isSilent = now > silentFrom && now < silentUntil;
            if (sent.TryPeek(out TimeSpan sentAt) && now >= sentAt + Ms(200))
            {
                bool isLost = now > silentFrom && sentAt < silentUntil - Ms(10);
                plan.NoteResponse(HeartbeatOrder.Beat, sent.Dequeue(), !isLost, now);
            }

            HeartbeatOrder order =
                now < plan.NextAt || (isSilent && isPaused) ? HeartbeatOrder.Wait : plan.Next(now, isBusy: true);
            if (order == HeartbeatOrder.GiveUp)
            {
                return (true, beats);
            }

            if (order == HeartbeatOrder.Beat)
            {
                sent.Enqueue(now);
                beats++;
            }
        }

        return (false, beats);
    }

    private static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);
}
