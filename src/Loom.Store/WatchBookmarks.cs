namespace Loom;

/// <summary>
/// Waits for the next message of a stream of watches. Whenever the stream is quiet, it requests a progress
/// notification, which says which revision the watches have reached.
/// </summary>
internal sealed class WatchBookmarks(LoomWatchStream watches)
{
    private static readonly TimeSpan MaxInterval = TimeSpan.FromSeconds(2);

    // A reader of the history waits to learn that it has caught up. So the interval starts short, and doubles.
    private TimeSpan interval = TimeSpan.FromMilliseconds(8);

    /// <summary>
    /// Waits as <see cref="LoomWatchStream.WaitToReadAsync"/> does. The message may be a progress mark, which names no
    /// watch.
    /// </summary>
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

            bool isMarked = watches.RequestProgress();
            interval = isMarked || 2 * interval > MaxInterval ? MaxInterval : 2 * interval;
        }
    }
}
