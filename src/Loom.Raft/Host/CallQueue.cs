using Loom.Raft.Platform;
using Loom.Raft.Replica;

namespace Loom.Raft.Host;

/// <summary>
/// Brings one kind of call to the loop, writes or reads, and wakes no thread where that is not needed.
/// </summary>
internal sealed class CallQueue(Signal wake, Inbox inbox)
{
    private volatile bool isStepComing;

    /// <summary>
    /// Such calls have to wait for a flush or a round of reads that is under way. Its end brings a step, which takes
    /// them all together. If it never ends, a step comes by time.
    /// Each step writes this before it gives the turn back, and looks for news afterwards. So no call is left lying.
    /// </summary>
    public bool IsStepComing
    {
        set => isStepComing = value;
    }

    /// <summary>False: the inbox is full, or closed.</summary>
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
