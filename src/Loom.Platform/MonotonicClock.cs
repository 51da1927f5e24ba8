using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Loom.Platform;

/// <summary>
/// The only clock of a node: nanoseconds of CLOCK_BOOTTIME, which never steps and counts the time that the machine was
/// suspended (T1).
/// Stopwatch and Environment.TickCount64 read CLOCK_MONOTONIC, which stands still in a suspended virtual machine: a
/// leader woken there would believe that its last confirmed round was a moment ago.
/// </summary>
internal static class MonotonicClock
{
    private const int ClockBootTime = 7;

    /// <summary>Nanoseconds since boot.</summary>
    public static long Nanoseconds
    {
        get
        {
            if (!NativeCalls.IsLinux)
            {
                return NativeCalls.IsMacOS ? NativeCalls.ContinuousTime() : OfStopwatch();
            }
            if (NativeCalls.ClockGetTime(ClockBootTime, out NativeCalls.TimeSpec now) != 0)
            {
                throw new Win32Exception(Marshal.GetLastPInvokeError(), "clock_gettime(CLOCK_BOOTTIME) failed");
            }
            return now.Seconds * 1_000_000_000 + now.Nanoseconds;
        }
    }

    /// <summary>On Windows the performance counter, which goes on while the machine sleeps.</summary>
    /// <summary>The time since a reading of <see cref="Nanoseconds"/>.</summary>
    public static TimeSpan Since(long reading) =>
        TimeSpan.FromTicks((Nanoseconds - reading) / TimeSpan.NanosecondsPerTick);

    private static long OfStopwatch()
    {
        (long seconds, long rest) = Math.DivRem(Stopwatch.GetTimestamp(), Stopwatch.Frequency);
        return seconds * 1_000_000_000 + rest * 1_000_000_000 / Stopwatch.Frequency;
    }
}
