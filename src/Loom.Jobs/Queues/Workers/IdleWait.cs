using DotNext.Threading;
using Loom.Store.Locks;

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

    public bool HasChangedSince(AsyncStateTracker.Token seen) => !seen.Equals(changes.CurrentState);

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
            await DelayAsync(seen, until, token).ConfigureAwait(false);
        }
        finally
        {
            sleeping = null;
        }
    }

    private async Task DelayAsync(AsyncStateTracker.Token seen, DateTimeOffset? until, CancellationToken token)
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

        // Round up, because timers drop fractions of a millisecond, and would fire just too early.
        TimeSpan sleep = TimeSpan.FromMilliseconds(
            Math.Ceiling(Math.Min((moment - before).TotalMilliseconds, maxSleep.TotalMilliseconds))
        );
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(token);
        Task wait = changes.WaitNextAsync(seen, ended.Token).AsTask().WaitAsync(sleep, time, ended.Token);

        // A test's clock may have jumped before the timer was set.
        if (time.GetUtcNow() - before >= Tolerance)
        {
            ended.Cancel();
        }

        await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // After a timeout the tracker still holds our waiter. The cancel removes it.
        ended.Cancel();
        token.ThrowIfCancellationRequested();
    }

    private sealed record Sleep(AsyncStateTracker.Token Seen, DateTimeOffset? Until);
}
