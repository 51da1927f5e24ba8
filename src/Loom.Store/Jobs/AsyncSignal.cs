namespace Loom.Store.Jobs;

/// <summary>Wakes waiters when something has changed. A waiter takes <see cref="Next"/>, then looks, then waits.</summary>
internal sealed class AsyncSignal
{
    // Timers count elapsed time. A wall clock that is set forward is noticed after this long.
    private static readonly TimeSpan LongestSleep = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(1);

    private TaskCompletionSource? waiting;

    public Task Next => (Volatile.Read(ref waiting) ?? Begin()).Task;

    /// <summary>Returns at the change, at the given time of the wall clock, or earlier.</summary>
    public static async Task WaitAsync(Task change, DateTimeOffset? until, TimeProvider time, CancellationToken token)
    {
        if (until is not { } moment)
        {
            await change.WaitAsync(token).ConfigureAwait(false);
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
        Task wait = change.WaitAsync(sleep, time, ended.Token);

        // A test's clock may have jumped before the timer was set.
        if (time.GetUtcNow() - before >= Tolerance)
        {
            await ended.CancelAsync().ConfigureAwait(false);
        }

        await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        token.ThrowIfCancellationRequested();
    }

    public void Tell() => Interlocked.Exchange(ref waiting, null)?.TrySetResult();

    /// <summary>Not LazyInitializer: that reads the field once more, and <see cref="Tell"/> may have emptied it.</summary>
    private TaskCompletionSource Begin()
    {
        TaskCompletionSource fresh = new(TaskCreationOptions.RunContinuationsAsynchronously);
        return Interlocked.CompareExchange(ref waiting, fresh, null) ?? fresh;
    }
}
