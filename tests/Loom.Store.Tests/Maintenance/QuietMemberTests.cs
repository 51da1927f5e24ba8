using Loom.Store.Apply;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Testing.Storage;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;
using NUnit.Framework;

namespace Loom.Store.Tests.Maintenance;

/// <summary>
/// A member with nothing to do wakes up less often, but never where a lease or a token would end later for it. Method:
/// a clock that the test moves, and that shows the period of its timer.
/// </summary>
internal sealed class QuietMemberTests
{
    private static readonly TimeSpan Busy = TimeSpan.FromMilliseconds(250),
        Quiet = TimeSpan.FromSeconds(1);

    [Test]
    public async Task It_looks_once_a_second_until_a_write_comes()
    {
        TimedClock time = new();
        await using LoomStore store = await OpenAsync(time, new LoomOptions());
        await time.PassUntilAsync(Quiet);

        await store.PutAsync("k"u8.ToArray(), "v"u8.ToArray());

        await time.PassUntilAsync(Busy);
    }

    [Test]
    public async Task It_is_not_quiet_while_there_is_a_lease()
    {
        TimedClock time = new();
        await using LoomStore store = await OpenAsync(time, new LoomOptions());
        LeaseGrant lease = await store.Leases.GrantAsync(TimeSpan.FromHours(1));
        for (int second = 0; second < 20; second++)
        {
            await time.PassAsync();
            Assert.That(time.Period, Is.EqualTo(Busy));
        }

        await store.Leases.RevokeAsync(lease.Id);

        await time.PassUntilAsync(Quiet);
    }

    [Test]
    public async Task It_looks_six_times_in_the_life_of_a_token()
    {
        TimedClock time = new();
        await using LoomStore store = await OpenAsync(
            time,
            new LoomOptions { AuthTokenTimeToLive = TimeSpan.FromSeconds(3) }
        );

        await time.PassUntilAsync(TimeSpan.FromMilliseconds(500));
    }

    private static async Task<LoomStore> OpenAsync(TimedClock time, LoomOptions options)
    {
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        LoomStore store = new(new StoreReplica(new ImmediateNode(machine), machine, options, time: time));
        await store.PutAsync("k"u8.ToArray(), "v"u8.ToArray());
        return store;
    }

    private sealed class TimedClock : FakeTimeProvider
    {
        private long periodTicks;

        public TimeSpan Period => TimeSpan.FromTicks(Volatile.Read(ref periodTicks));

        public async Task PassAsync()
        {
            Advance(TimeSpan.FromSeconds(1));
            await Task.Delay(10);
        }

        public async Task PassUntilAsync(TimeSpan period)
        {
            for (int i = 0; Period != period; i++)
            {
                Assert.That(i, Is.LessThan(3_000), $"the period stays {Period}");
                await PassAsync();
            }
        }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Volatile.Write(ref periodTicks, period.Ticks);
            return new Shown(this, base.CreateTimer(callback, state, dueTime, period));
        }

        private sealed class Shown(TimedClock clock, ITimer inner) : ITimer
        {
            public bool Change(TimeSpan dueTime, TimeSpan period)
            {
                Volatile.Write(ref clock.periodTicks, period.Ticks);
                return inner.Change(dueTime, period);
            }

            public void Dispose() => inner.Dispose();

            public ValueTask DisposeAsync() => inner.DisposeAsync();
        }
    }
}
