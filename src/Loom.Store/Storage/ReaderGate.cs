namespace Loom.Store.Storage;

/// <summary>
/// Keeps readers outside of FASTER for the milliseconds in which a checkpoint begins. FASTER goes on to the next phase
/// only when every thread that is inside has seen the present one, and the applier waits for it: with readers that keep
/// coming, each for a while, that took ten seconds. Open it costs a reader one volatile read.
/// </summary>
internal sealed class ReaderGate
{
    private volatile bool closed;

    public bool IsClosed => closed;

    public void Close() => closed = true;

    public void Open() => closed = false;

    /// <summary>
    /// A reader, before it goes inside. One that passed just before the gate closed is inside for one record at most;
    /// the checkpoint waits for it.
    /// </summary>
    public void Pass()
    {
        if (closed)
        {
            Wait();
        }
    }

    private void Wait()
    {
        SpinWait wait = default;
        while (closed)
        {
            wait.SpinOnce();
        }
    }
}
