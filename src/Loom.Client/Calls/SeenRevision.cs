namespace Loom.Client.Calls;

/// <summary>
/// The newest revision in any response to this client. Each read waits for it. So a client sees its own writes and
/// never goes back, as a replica does, also after a change of server. Records, jobs and locks rely on that.
/// </summary>
internal sealed class SeenRevision
{
    private long newest;

    public long Number => Volatile.Read(ref newest);

    public void Raise(long revision)
    {
        for (long known = Number; known < revision; known = Number)
        {
            Interlocked.CompareExchange(ref newest, revision, known);
        }
    }
}
