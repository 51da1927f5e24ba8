using System.Runtime.InteropServices;
using Loom.Platform;

namespace Loom.Raft.Platform;

/// <summary>An auto-reset event for exactly one waiting thread.</summary>
/// <remarks>
/// A put passes between threads about ten times before it is answered, so waking a thread must be cheap. On Linux this
/// class uses a bare futex, and a <see cref="Set"/> without a sleeping thread is one interlocked exchange. A futex also
/// takes its timeout in nanoseconds, which the simulated network delays of the demo need. Other systems use a monitor.
/// </remarks>
internal sealed class Signal
{
    private const int Idle = 0;
    private const int IsSet = 1;
    private const int Sleeping = 2;

    private static readonly bool UseFutex = NativeCalls.IsLinux && FutexNumber() != 0;

    // The array is pinned for the life of the signal, because the kernel gets its address.
    private readonly int[] state = GC.AllocateArray<int>(1, pinned: true);
    private readonly object monitor = new();

    /// <summary>
    /// Wakes the waiting thread, or ends its next wait at once. That thread sees all that was written before this call.
    /// </summary>
    public void Set()
    {
        if (Interlocked.Exchange(ref state[0], IsSet) != Sleeping)
        {
            return;
        }
        if (UseFutex)
        {
            Wake();
        }
        else
        {
            lock (monitor)
            {
                Monitor.Pulse(monitor);
            }
        }
    }

    /// <summary>
    /// Waits until the signal is set, for at most <paramref name="nanoseconds"/>. Only one thread may wait.
    /// </summary>
    /// <returns>True if the signal was set. It may return false before the time is over.</returns>
    public bool Wait(long nanoseconds)
    {
        if (Interlocked.CompareExchange(ref state[0], Idle, IsSet) == IsSet)
        {
            return true;
        }
        if (nanoseconds <= 0)
        {
            return false;
        }
        if (UseFutex)
        {
            if (Interlocked.CompareExchange(ref state[0], Sleeping, Idle) == Idle)
            {
                Sleep(nanoseconds);
            }
        }
        else
        {
            lock (monitor)
            {
                if (Interlocked.CompareExchange(ref state[0], Sleeping, Idle) == Idle)
                {
                    Monitor.Wait(monitor, (int)Math.Min(int.MaxValue, nanoseconds / 1_000_000 + 1));
                }
            }
        }
        return Interlocked.Exchange(ref state[0], Idle) == IsSet;
    }

    private unsafe void Sleep(long nanoseconds)
    {
        NativeCalls.TimeSpec timeout = new(nanoseconds / 1_000_000_000, nanoseconds % 1_000_000_000);
        fixed (int* address = state)
        {
            _ = NativeCalls.FutexWait(FutexNumber(), address, 0 | PrivateFutex, Sleeping, &timeout);
        }
    }

    private unsafe void Wake()
    {
        fixed (int* address = state)
        {
            _ = NativeCalls.FutexWake(FutexNumber(), address, 1 | PrivateFutex, 1);
        }
    }

    private const int PrivateFutex = 128;

    private static long FutexNumber() =>
        RuntimeInformation.ProcessArchitecture switch
        {
            Architecture.X64 => 202,
            Architecture.Arm64 => 98,
            _ => 0,
        };
}
