namespace Loom.Store.Tests;

/// <summary>Reading a stream of watches, with an end to the timeout.</summary>
internal static class WatchReading
{
    public static async Task<WatchMessage> NextAsync(this LoomWatchStream watches)
    {
        using CancellationTokenSource timeout = new(TimeSpan.FromSeconds(60));
        while (await watches.WaitToReadAsync(timeout.Token))
        {
            if (watches.TryRead(out WatchMessage? message))
            {
                return message!;
            }
        }

        throw new InvalidOperationException("the stream ended");
    }
}
