using Loom.Raft.Platform;
using Loom.Raft.Replica;

namespace Loom.Raft.Host;

/// <summary>
/// Puts one kind of call, writes or reads, into the inbox. It wakes the loop's thread only if no step is coming anyway,
/// because waking a thread is expensive.
/// </summary>
internal sealed class CallQueue(Signal wake, Inbox inbox)
{
    private volatile bool isStepComing;

    /// <summary>
    /// Is set to true while this queue's calls would have to wait anyway for a running flush of the log, or for a read
    /// index that was already requested, so that they need not wake the loop. The end of that wait causes a step of the
    /// loop, which takes all those calls together. If it never ends, the timer causes a step.
    /// </summary>
    /// <remarks>
    /// Each step sets this before another step may begin, and checks the inbox afterwards. So no call is overlooked.
    /// </remarks>
    public bool IsStepComing
    {
        set => isStepComing = value;
    }

    /// <summary>Adds a call to the inbox. Returns false if the inbox is full or closed.</summary>
    public bool TryEnter(CallerEvent call, long bytes)
    {
        if (!inbox.TryAdd(call, bytes))
        {
            return false;
        }

        Interlocked.MemoryBarrier();
        if (!isStepComing)
        {
            wake.Set();
        }
        return true;
    }
}
