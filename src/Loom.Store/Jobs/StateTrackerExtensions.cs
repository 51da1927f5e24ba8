using DotNext.Threading;

namespace Loom.Store.Jobs;

/// <summary>A waiter takes the tracker's current state, then reads, then waits. So it misses no change.</summary>
internal static class StateTrackerExtensions
{
    // Timers count elapsed time. A wall clock that is set forward is noticed after this long.
    private static readonly TimeSpan LongestSleep = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(1);

    /// <summary>Returns at a change after <paramref name="seen"/>, at the given time of the wall clock, or earlier.</summary>
    public static async Task WaitUntilAsync(
        this AsyncStateTracker changes,
        AsyncStateTracker.Token seen,
        DateTimeOffset? until,
        TimeProvider time,
        CancellationToken token
    )
    {
        if (until is not { } moment)
        {
            await changes.WaitNextAsync(seen, token).ConfigureAwait(false);
            return;
        }

        DateTimeOffset before = time.GetUtcNow();
        if (moment <= before)
        {
            return;
        }

        // Timers drop fractions of a millisecond, and would fire just before the moment.
        TimeSpan sleep = TimeSpan.FromMilliseconds(
            Math.Ceiling(Math.Min((moment - before).TotalMilliseconds, LongestSleep.TotalMilliseconds))
        );
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(token);
        Task wait = changes.WaitNextAsync(seen, ended.Token).AsTask().WaitAsync(sleep, time, ended.Token);

        // A test's clock may have jumped before the timer was set.
        if (time.GetUtcNow() - before >= Tolerance)
        {
            ended.Cancel();
        }

        await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // After a timeout the tracker still holds the waiter.
        ended.Cancel();
        token.ThrowIfCancellationRequested();
    }
}
