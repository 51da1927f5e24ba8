namespace Loom.Client.Connections;

/// <summary>
/// The newest revision in any response of one history. Each read waits for it. So a client sees its own writes and
/// never goes back, as a replica does, also after a change of server. Records, jobs and locks rely on that.
/// </summary>
internal sealed class SeenRevision
{
    private readonly Lock gate = new();
    private volatile Task watchesBegun = Task.CompletedTask;
    private long newest;

    public long Number => Volatile.Read(ref newest);

    /// <summary>
    /// Completes when the watches that were opened so far have their first revision. A call that overtook one could make or
    /// read a change that the watch then lacks. It never fails, and the timeout of a call bounds it.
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
