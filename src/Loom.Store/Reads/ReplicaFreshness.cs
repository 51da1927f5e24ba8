using Loom.Platform;

namespace Loom.Store.Reads;

/// <summary>Runs the read barriers of all health probes, and remembers how long they take (rule N7).</summary>
/// <remarks>
/// Only a barrier shows that a replica has all that its cluster has committed, because the commit index of a replica
/// that catches up reaches only as far as its log. One barrier runs at a time. A probe that stops waiting does not
/// cancel it, or a slow barrier would never count.
/// </remarks>
/// <param name="confirm">Passes a barrier. It ends within the request timeout, or when the store closes.</param>
internal sealed class ReplicaFreshness(Func<CancellationToken, ValueTask> confirm)
{
    private readonly Lock gate = new();
    private Task barrier = Task.CompletedTask;
    private long startedAt;
    private long? confirmedAt;
    private TimeSpan lastDuration;
    private string? failure;

    /// <summary>What the barriers have shown so far.</summary>
    public FreshnessReading Reading
    {
        get
        {
            lock (gate)
            {
                TimeSpan waiting = barrier.IsCompleted ? TimeSpan.Zero : Since(startedAt);
                TimeSpan? age = confirmedAt is { } at ? Since(at) : null;
                return new(age, waiting > lastDuration ? waiting : lastDuration, failure);
            }
        }
    }

    /// <summary>Starts a barrier unless one is under way. The task completes with it, also if it fails.</summary>
    public Task RefreshAsync()
    {
        lock (gate)
        {
            if (barrier.IsCompleted)
            {
                startedAt = MonotonicClock.Nanoseconds;
                barrier = ConfirmAsync();
            }

            return barrier;
        }
    }

    // This clock also runs while the machine is suspended (rule T1).
    private static TimeSpan Since(long time) =>
        TimeSpan.FromTicks((MonotonicClock.Nanoseconds - time) / TimeSpan.NanosecondsPerTick);

    private async Task ConfirmAsync()
    {
        string? error = null;
        try
        {
            await confirm(CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            error = exception.Message;
        }

        lock (gate)
        {
            failure = error;
            lastDuration = Since(startedAt);
            confirmedAt = error is null ? startedAt : confirmedAt;
        }
    }
}

/// <summary>What the read barriers of the health probes have shown.</summary>
/// <param name="Age">Local reads include each write that was acknowledged this long ago. It is null until a barrier has
/// passed.</param>
/// <param name="Delay">The duration of the last barrier, or of the one under way if that is longer.</param>
/// <param name="Failure">The error of the last barrier, or null if it has passed.</param>
internal readonly record struct FreshnessReading(TimeSpan? Age, TimeSpan Delay, string? Failure);
