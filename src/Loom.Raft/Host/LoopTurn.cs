using System.Runtime.ExceptionServices;
using Loom.Raft.Platform;
using Loom.Raft.Replica;

namespace Loom.Raft.Host;

/// <summary>
/// Whose turn it is to run the loop: one thread at a time. A thread of this member that brings news takes the turn if it
/// is free. To wake the loop's own thread for each flush, message and applied batch would cost more than the steps
/// themselves.
/// The loop's thread comes in by time, for callers, and when there is much to do.
/// </summary>
internal sealed class LoopTurn(Signal wake, Inbox inbox)
{
    /// <summary>
    /// Steps that a receiving thread runs in a row. Then the loop's thread goes on, and the other one reads again.
    /// </summary>
    public const int MostSteps = 4;

    private Action step = static () => { };
    private long dueAt;
    private long sleepsUntil = long.MinValue;
    private int taken = 1;
    private volatile bool isOpen;
    private volatile bool isWanted;
    private volatile Exception? failure;

    /// <summary>When the next step is due by time; the step writes it. ns.</summary>
    public long DueAt
    {
        get => Volatile.Read(ref dueAt);
        set => Volatile.Write(ref dueAt, value);
    }

    /// <summary>The loop's thread: from now on others may run it, too.</summary>
    /// <param name="all">Takes all that waits.</param>
    public void Open(Action all)
    {
        step = all;
        isOpen = true;
        Release();
    }

    /// <summary>
    /// News of a thread that works for the loop. It runs one step at most, because that may bring its next work.
    /// </summary>
    public void Bring(ReplicaEvent happened)
    {
        inbox.Add(happened);
        Run(most: 1);
    }

    /// <summary>A thread that has just brought news, and holds no lock.</summary>
    /// <param name="most">How many steps it may run. What is left is for the loop's thread.</param>
    public void Run(int most)
    {
        if (!isOpen)
        {
            wake.Set();
            return;
        }
        // The thread that has the turn looks for news after giving it back, so none is left lying.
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

    /// <summary>The loop's thread: returns when a step is due, or when something was left for it.</summary>
    /// <returns>Since when it should have been awake, in ns.</returns>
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

    /// <summary>The loop's thread: one step, also where there is no news, because time has passed.</summary>
    public void RunOwn(Action own)
    {
        TakeOwn();
        own();
        Release();
    }

    /// <summary>The loop's thread: no other thread runs it any more.</summary>
    public void Close()
    {
        isOpen = false;
        TakeOwn();
    }

    /// <summary>False: it failed. The turn is not given back, and the loop's thread ends the member.</summary>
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

    /// <summary>A full fence: what is read after it was not there when the turn was still taken.</summary>
    private void Release() => Interlocked.Exchange(ref taken, 0);
}
