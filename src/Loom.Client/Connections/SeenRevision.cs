namespace Loom.Client.Connections;

/// <summary>
/// Tracks the newest revision in any response. Each read asks the server to wait for that revision. So a
/// client sees its own writes and never goes back in time, even after a change of server. A replica gives the same
/// guarantee, and records, jobs and locks rely on it.
/// </summary>
internal sealed class SeenRevision
{
    private readonly Lock gate = new();
    private volatile Task watchesBegun = Task.CompletedTask;
    private long newest;

    public long Number => Volatile.Read(ref newest);

    /// <summary>
    /// Completes when the watches that were opened so far know their start revision. Reads and writes wait for it,
    /// because a call that overtook a watch could make or read a change that the watch then misses. The task never
    /// fails, and takes at most the timeout of a call.
    /// </summary>
    public Task WatchesBegun => watchesBegun;

    public void HoldUntil(Task begun)
    {
        lock (gate)
        {
            watchesBegun = BothAsync(watchesBegun);
        }

        async Task BothAsync(Task earlier)
        {
            await begun.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await earlier.ConfigureAwait(false);
        }
    }

    public void Raise(long revision)
    {
        for (long known = Number; known < revision; known = Number)
        {
            Interlocked.CompareExchange(ref newest, revision, known);
        }
    }
}
