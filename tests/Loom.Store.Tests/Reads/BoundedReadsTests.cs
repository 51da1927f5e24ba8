using Loom.Raft;
using Loom.Store.Reads;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;
using NUnit.Framework;

namespace Loom.Store.Tests.Reads;

/// <summary>R2: when a read of bounded age is local, and when it asks the leader.</summary>
[TestFixture]
public sealed class BoundedReadsTests
{
    private static readonly TimeSpan Age = TimeSpan.FromSeconds(10);

    [Test]
    public async Task The_age_counts_from_the_start_of_the_barrier_with_a_margin_for_the_clock()
    {
        FakeTimeProvider time = new();
        TaskCompletionSource response = new();
        Task barrier = response.Task;
        using BoundedReads reads = new(_ => new ValueTask(barrier), time);
        Task first = reads.WaitAsync(Age, default).AsTask();
        Assert.That(first.IsCompleted, Is.False, "a new replica cannot vouch for any age");

        barrier = new TaskCompletionSource().Task;
        time.Advance(TimeSpan.FromSeconds(8));
        response.SetResult();
        await first;
        time.Advance(TimeSpan.FromSeconds(0.8));
        Assert.That(reads.WaitAsync(Age, default).AsTask().IsCompleted);
        time.Advance(TimeSpan.FromSeconds(0.1));
        Assert.That(reads.WaitAsync(Age, default).AsTask().IsCompleted, Is.False);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task The_replica_keeps_itself_fresh_until_a_minute_after_the_last_read()
    {
        CountedTimers time = new();
        int barriers = 0;
        using BoundedReads reads = new(
            _ =>
            {
                Interlocked.Increment(ref barriers);
                return ValueTask.CompletedTask;
            },
            time
        );
        await reads.WaitAsync(Age, default);

        // The time moves only while the background task waits for it.
        int seconds = (int)BoundedReads.IdleTimeout.TotalSeconds;
        for (int second = 1; second <= seconds; second++)
        {
            await Wait.UntilAsync(() => time.Timers == second);
            time.Advance(TimeSpan.FromSeconds(1));
        }

        await Wait.UntilAsync(() => Volatile.Read(ref barriers) == 1 + seconds);
        for (int i = 0; i < 10; i++)
        {
            await Task.Delay(5);
            time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.That((Volatile.Read(ref barriers), time.Timers), Is.EqualTo((1 + seconds, seconds)));
    }

    [TestCase(false, 1000)]
    [TestCase(true, 10)]
    public async Task A_small_age_sets_the_pace_only_while_a_reader_asks_for_it(bool isRepeated, int milliseconds)
    {
        FakeTimeProvider time = new();
        using BoundedReads reads = new(_ => ValueTask.CompletedTask, time);
        for (int second = 0; second < 70; second++)
        {
            await reads.WaitAsync(second == 0 || (isRepeated && second == 30) ? TimeSpan.Zero : Age, default);
            time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.That(reads.Interval, Is.EqualTo(TimeSpan.FromMilliseconds(milliseconds)));
    }

    [Test]
    public async Task Without_a_quorum_a_read_is_served_within_its_age_and_refused_beyond_it()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        await store.PutAsync("key", "value");
        ReadConsistency hour = ReadConsistency.Bounded(TimeSpan.FromHours(1));
        Assert.That(await store.GetAsync("key", hour), Is.Not.Null);

        node.Fault = _ => new RaftException(RaftErrorCode.NoQuorum, "no leader is known");
        Assert.That(await store.GetAsync("key", hour), Is.Not.Null);
        LoomException refusal = (
            await Assert.ThrowsAsync<LoomException>(async () =>
                await store.GetAsync("key", ReadConsistency.Bounded(TimeSpan.Zero))
            )
        )!;
        Assert.That(refusal.Code, Is.EqualTo(LoomErrorCode.NoQuorum));
        Assert.That(refusal.Message, Does.Contain("age of 0 s").And.Contain("last confirmed"));
    }

    [Test]
    public void A_negative_age_is_refused() =>
        Assert.Throws<ArgumentOutOfRangeException>(() => ReadConsistency.Bounded(Timeout.InfiniteTimeSpan));

    private sealed class CountedTimers : FakeTimeProvider
    {
        private int timers;

        public int Timers => Volatile.Read(ref timers);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            ITimer timer = base.CreateTimer(callback, state, dueTime, period);
            Interlocked.Increment(ref timers);
            return timer;
        }
    }
}
