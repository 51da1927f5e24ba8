namespace Loom.Store.Apply;

/// <summary>
/// A lock whose holder cannot take it again ahead of a thread that waits. A plain <see cref="Lock"/> allows that for
/// 100 ms, so a loop of short steps would hold the applier up for as long.
/// </summary>
internal sealed class FairLock
{
    private readonly Lock held = new();

    // The thread that is next holds this lock while it waits. All others queue behind it, including the last holder.
    private readonly Lock next = new();

    /// <summary>Takes the lock, which is reentrant. Dispose of the result to release it.</summary>
    public Lock.Scope Enter()
    {
        if (held.IsHeldByCurrentThread)
        {
            return held.EnterScope();
        }

        lock (next)
        {
            return held.EnterScope();
        }
    }
}
