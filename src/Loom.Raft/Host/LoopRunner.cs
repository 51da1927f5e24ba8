using System.Runtime.ExceptionServices;
using Loom.Raft.Platform;
using Loom.Raft.Replica;

namespace Loom.Raft.Host;

/// <summary>
/// Decides which thread runs the next step of the loop. Only one thread runs it at a time, so the core needs no locks.
/// </summary>
/// <remarks>
/// To wake the loop's own thread for each flush, message and applied batch would cost more than the steps themselves.
/// So a thread that has just added an event runs the step itself, unless another thread is running one. The loop's own
/// thread runs steps when a timer is due, for callers, and when there is much to do (rule N1).
/// </remarks>
internal sealed class LoopRunner(Signal wake, Inbox inbox)
{
    /// <summary>
    /// The max number of steps of the loop that a thread which receives from a peer runs in a row. Then the loop's
    /// thread takes over, so that the receiving thread can read its socket again.
    /// </summary>
    public const int MostSteps = 4;

    private Action step = static () => { };
    private long dueAt;
    private long sleepsUntil = long.MinValue;
    private int taken = 1;
    private volatile bool isOpen;
    private volatile bool isWanted;
    private volatile Exception? failure;

    /// <summary>
    /// The monotonic time at which the loop's next step is due even without an event, in nanoseconds. Each step sets
    /// it.
    /// </summary>
    public long DueAt
    {
        get => Volatile.Read(ref dueAt);
        set => Volatile.Write(ref dueAt, value);
    }

    /// <summary>Allows other threads to run steps of the loop from now on. The loop's thread calls it.</summary>
    /// <param name="all">Runs one step, which takes all waiting events.</param>
    public void Open(Action all)
    {
        step = all;
        isOpen = true;
        Release();
    }

    /// <summary>
    /// Adds an event from a thread that works for the loop, such as the log writer, and runs a step of the loop if no
    /// other thread is running one. It runs at most one, because that step may hand this thread its next work.
    /// </summary>
    public void Bring(ReplicaEvent happened)
    {
        inbox.Add(happened);
        Run(most: 1);
    }

    /// <summary>
    /// Runs steps of the loop on the calling thread while events wait and no other thread is running a step. The caller
    /// has just added an event, and must hold no lock.
    /// </summary>
    /// <param name="most">The max number of steps. The loop's thread is woken for the rest.</param>
    public void Run(int most)
    {
        if (!isOpen)
        {
            wake.Set();
            return;
        }
        // If another thread runs a step, it checks the inbox afterwards, so no event is overlooked.
        for (int steps = 0; inbox.HasNews; steps++)
        {
            if (steps == most || isWanted)
            {
                wake.Set();
                return;
            }
            if (!TryTake() || !TryStep())
            {
                return;
            }
            Release();
            if (isWanted || DueAt < Volatile.Read(ref sleepsUntil))
            {
                wake.Set();
            }
        }
    }

    /// <summary>Blocks the loop's thread until a step is due, or another thread has left work for it.</summary>
    /// <returns>The time at which the thread should have woken, in nanoseconds.</returns>
    public long Sleep(Func<long> now)
    {
        long asleep = now(),
            due = DueAt;
        _ = Interlocked.Exchange(ref sleepsUntil, due);
        if (DueAt >= due && !inbox.HasNews)
        {
            _ = wake.Wait(due - asleep);
        }
        Volatile.Write(ref sleepsUntil, long.MinValue);
        return Math.Max(due, asleep);
    }

    /// <summary>
    /// Waits until no other thread runs a step of the loop, and then runs <paramref name="own"/> as one step, even
    /// without an event, because time has passed. The loop's thread calls it.
    /// </summary>
    public void RunOwn(Action own)
    {
        TakeOwn();
        own();
        Release();
    }

    /// <summary>
    /// Waits for a running step of the loop to end, and keeps other threads from ever running another. The loop's
    /// thread calls it.
    /// </summary>
    public void Close()
    {
        isOpen = false;
        TakeOwn();
    }

    /// <summary>
    /// Runs a step of the loop, and returns false if it threw. No other thread may then run a step, and the loop's
    /// thread ends the member.
    /// </summary>
    private bool TryStep()
    {
        try
        {
            step();
            return true;
        }
        catch (Exception e)
        {
            failure = e;
            wake.Set();
            return false;
        }
    }

    private void TakeOwn()
    {
        isWanted = true;
        while (!TryTake())
        {
            if (failure is { } error)
            {
                ExceptionDispatchInfo.Throw(error);
            }
            _ = wake.Wait(1_000_000);
        }
        isWanted = false;
    }

    private bool TryTake() => Interlocked.CompareExchange(ref taken, 1, 0) == 0;

    /// <summary>
    /// Lets other threads run steps of the loop again. It uses a full fence, so that the check of the inbox afterwards
    /// cannot move before the release.
    /// </summary>
    private void Release() => Interlocked.Exchange(ref taken, 0);
}
