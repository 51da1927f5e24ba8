using Loom.Core.Locks;
using AsyncStateTracker = DotNext.Threading.AsyncStateTracker;

namespace Loom.Jobs;

/// <summary>
/// Lets one loop sleep until something changes or a time has come, and tells a test's clock how long that loop is idle.
/// </summary>
/// <remarks>
/// The loop must first take the tracker's current state, then look for work, and then wait with that state. A change in
/// between ends the wait at once, so the loop misses none.
/// </remarks>
internal sealed class IdleWait(AsyncStateTracker changes, TimeProvider time)
{
    // Timers count elapsed time, so they do not notice if the date is set forward. Waking up after this time does. A
    // test's clock makes no such jumps.
    private readonly TimeSpan maxSleep = time is IBrakedClock ? TimeSpan.FromDays(40) : TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(1);

    private volatile Sleep? sleeping;

    /// <summary>
    /// Returns the time before which the loop has no work, for a test's clock. It returns a time in the past if the
    /// loop has work, or may have.
    /// </summary>
    public DateTimeOffset IdleUntil()
    {
        if (sleeping is not { } sleep || !sleep.Seen.Equals(changes.CurrentState))
        {
            return DateTimeOffset.MinValue;
        }

        // The loop's timer is up to a millisecond later than its due time, and a test's clock does not move while the
        // loop has work. So wake the loop here.
        if (sleep.Until <= time.GetUtcNow())
        {
            changes.TryAdvance();
        }

        return sleep.Until ?? DateTimeOffset.MaxValue;
    }

    /// <summary>
    /// Waits until the worker's loop is told of a change that is newer than <paramref name="seen"/>, or until the date
    /// <paramref name="until"/> if there is one. It may return earlier.
    /// </summary>
    public async Task UntilAsync(AsyncStateTracker.Token seen, DateTimeOffset? until, CancellationToken token)
    {
        token.ThrowIfCancellationRequested();
        sleeping = new Sleep(seen, until);
        try
        {
            if (until is { } moment)
            {
                await DelayAsync(seen, moment, token).ConfigureAwait(false);
            }
            else
            {
                await changes.WaitNextAsync(seen, token).ConfigureAwait(false);
            }
        }
        finally
        {
            sleeping = null;
        }
    }

    private async Task DelayAsync(AsyncStateTracker.Token seen, DateTimeOffset moment, CancellationToken token)
    {
        DateTimeOffset before = time.GetUtcNow();
        if (moment <= before)
        {
            return;
        }

        // Round up, because timers drop fractions of a millisecond, and would fire just too early.
        TimeSpan sleep = TimeSpan.FromMilliseconds(
            Math.Ceiling(Math.Min((moment - before).TotalMilliseconds, maxSleep.TotalMilliseconds))
        );

        // The timer only reports a change, because a wait that times out or is cancelled would cost an exception.
        using ITimer timer = time.CreateTimer(
            static tracker => ((AsyncStateTracker)tracker!).TryAdvance(),
            changes,
            sleep,
            Timeout.InfiniteTimeSpan
        );

        // A test's clock may have jumped before the timer was set.
        if (time.GetUtcNow() - before < Tolerance)
        {
            await changes.WaitNextAsync(seen, token).ConfigureAwait(false);
        }
    }

    private sealed record Sleep(AsyncStateTracker.Token Seen, DateTimeOffset? Until);
}
