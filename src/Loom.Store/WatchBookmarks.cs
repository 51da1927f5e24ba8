namespace Loom;

/// <summary>Waits for a stream of watches, and asks it for a mark of progress whenever it is quiet.</summary>
internal sealed class WatchBookmarks(LoomWatchStream watches)
{
    private static readonly TimeSpan LongestInterval = TimeSpan.FromSeconds(2);

    // A reader of the history waits to learn that it has all of it. So the pauses begin short, and double.
    private TimeSpan interval = TimeSpan.FromMilliseconds(8);

    /// <summary>As <see cref="LoomWatchStream.WaitToReadAsync"/>. The message may be a mark, which names no watch.</summary>
    public async ValueTask<bool> WaitToReadAsync(CancellationToken cancellationToken)
    {
        Task<bool> more = watches.WaitToReadAsync(cancellationToken).AsTask();
        while (true)
        {
            await ((Task)more)
                .WaitAsync(interval, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (more.IsCompleted)
            {
                return await more.ConfigureAwait(false);
            }

            interval = watches.RequestProgress() || 2 * interval > LongestInterval ? LongestInterval : 2 * interval;
        }
    }
}
