using DotNext.Threading;
using Loom.Store.Locks;

namespace Loom.Jobs;

/// <summary>
/// The wait of one loop for its next work. The loop takes the tracker's current state, then reads, then waits. So it
/// misses no change.
/// </summary>
internal sealed class IdleWait(AsyncStateTracker changes, TimeProvider time)
{
    // Timers count elapsed time. A wall clock that is set forward is noticed after this long. A test's clock has no such jumps.
    private readonly TimeSpan longestSleep = time is IBrakedClock ? TimeSpan.FromDays(40) : TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(1);

    private volatile Sleep? sleeping;

    /// <summary>For a test's clock: the loop has no work before this time. The past: it has work, or may have.</summary>
    public DateTimeOffset IdleUntil()
    {
        if (sleeping is not { } sleep || !sleep.Seen.Equals(changes.CurrentState))
        {
            return DateTimeOffset.MinValue;
        }

        // Its timer is up to a millisecond later, and that clock does not move while the loop has work.
        if (sleep.Until <= time.GetUtcNow())
        {
            changes.TryAdvance();
        }

        return sleep.Until ?? DateTimeOffset.MaxValue;
    }

    /// <summary>Returns at a change after <paramref name="seen"/>, at the given time of the wall clock, or earlier.</summary>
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

        // Timers drop fractions of a millisecond, and would fire just before the moment.
        TimeSpan sleep = TimeSpan.FromMilliseconds(
            Math.Ceiling(Math.Min((moment - before).TotalMilliseconds, longestSleep.TotalMilliseconds))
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

    private sealed record Sleep(AsyncStateTracker.Token Seen, DateTimeOffset? Until);
}
