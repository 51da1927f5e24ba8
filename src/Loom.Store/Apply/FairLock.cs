namespace Loom.Store.Apply;

/// <summary>
/// A lock whose holder cannot take it again ahead of a thread that waits. A plain <see cref="Lock"/> allows that for
/// 100 ms, so a loop of short steps would hold the applier up for as long.
/// </summary>
internal sealed class FairLock
{
    private readonly Lock held = new();

    // The next holder keeps it while it waits. All others, and the last holder too, wait behind it.
    private readonly Lock next = new();

    /// <summary>The holder may enter again.</summary>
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
