using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Loom.Platform;

/// <summary>
/// The clock from which a node takes all deadlines and durations. It never jumps, and it keeps counting while the
/// machine is suspended (rule T1).
/// </summary>
/// <remarks>
/// On Linux it reads CLOCK_BOOTTIME. Stopwatch and Environment.TickCount64 read CLOCK_MONOTONIC instead, which stands
/// still in a suspended virtual machine. A leader that woke up there would believe that a quorum had confirmed it a
/// moment ago. On Windows it reads the performance counter, which keeps counting while the machine sleeps.
/// </remarks>
internal static class MonotonicClock
{
    private const int ClockBootTime = 7;

    /// <summary>The current time, in nanoseconds since the machine booted.</summary>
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

    /// <summary>Returns the time that has passed since a reading of <see cref="Nanoseconds"/>.</summary>
    public static TimeSpan Since(long reading) =>
        TimeSpan.FromTicks((Nanoseconds - reading) / TimeSpan.NanosecondsPerTick);

    private static long OfStopwatch()
    {
        (long seconds, long rest) = Math.DivRem(Stopwatch.GetTimestamp(), Stopwatch.Frequency);
        return seconds * 1_000_000_000 + rest * 1_000_000_000 / Stopwatch.Frequency;
    }
}
