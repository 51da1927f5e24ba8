using System.Threading.Channels;
using Loom.Raft.Observers;
using Loom.Raft.Rpc;
using Loom.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>Bulk work gets its time in slices (P10). The test moves the clock, and responds for the replicas.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class BulkGateTests
{
    private readonly Channel<long> asked = Channel.CreateUnbounded<long>();
    private readonly Channel<string?> laggards = Channel.CreateUnbounded<string?>();
    private readonly BulkGate gate;
    private long applied = 7;
    private long now;

    public BulkGateTests() => gate = new(FindLaggardAsync, () => applied, () => now, NullLogger.Instance);

    [Test]
    public async Task The_next_slice_is_given_when_the_replicas_have_what_was_applied_at_the_start_of_the_last()
    {
        Assert.That(await gate.AskAsync(default), Is.EqualTo(BulkGate.Slice));
        applied = 20;
        Advance(BulkGate.Slice / 4);
        Assert.That(await gate.AskAsync(default), Is.EqualTo(BulkGate.Slice * 3 / 4));

        Advance(BulkGate.Slice);
        await RespondAsync(index: 7, "slow");
        Assert.That(await gate.AskAsync(default), Is.EqualTo(TimeSpan.Zero));

        await RespondAsync(index: 7, null);
        Assert.That(await NextSliceAsync(), Is.EqualTo(BulkGate.Slice));
        await RespondAsync(index: 20, null);
    }

    [Test]
    public async Task A_replica_that_never_catches_up_takes_half_of_the_time()
    {
        _ = await gate.AskAsync(default);
        Advance(BulkGate.MaxRound);
        await RespondAsync(index: 7, "slow");
        Assert.That(await NextSliceAsync(), Is.EqualTo(BulkGate.MaxRound));

        Advance(BulkGate.MaxRound);
        Assert.That(await NextSliceAsync(), Is.EqualTo(BulkGate.Slice));
        await RespondAsync(index: 7, null);
    }

    [Test]
    public void A_replica_in_a_long_batch_is_slow_and_one_without_any_change_is_stuck()
    {
        ApplyProgress progress = new();
        Assert.That(progress.IsApproaching(9, now), Is.False);

        progress.Note(new(Index: 5, Activity: 1), now);
        now += ApplyProgress.StuckAfter;
        progress.Note(new(Index: 5, Activity: 2), now);
        Assert.That((progress.IsApproaching(9, now), progress.IsApproaching(5, now)), Is.EqualTo((true, false)));

        now += ApplyProgress.StuckAfter;
        progress.Note(new(Index: 5, Activity: 2), now);
        Assert.That(progress.IsApproaching(9, now), Is.False);
    }

    private async Task<string?> FindLaggardAsync(long index)
    {
        await asked.Writer.WriteAsync(index);
        return await laggards.Reader.ReadAsync();
    }

    private async Task RespondAsync(long index, string? laggard)
    {
        Assert.That(await asked.Reader.ReadAsync().AsTask().WaitAsync(Wait.Timeout), Is.EqualTo(index));
        await laggards.Writer.WriteAsync(laggard);
    }

    private Task<TimeSpan> NextSliceAsync() =>
        Wait.UntilAsync(() => gate.AskAsync(default).AsTask(), allowed => allowed > TimeSpan.Zero);

    private void Advance(TimeSpan time) => now += time.Ticks * TimeSpan.NanosecondsPerTick;
}
