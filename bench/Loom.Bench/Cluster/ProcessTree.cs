using System.Globalization;
using System.Runtime.InteropServices;

namespace Loom.Bench.Cluster;

/// <summary>Counts a process together with its children, because PostgreSQL works in a process for each connection.</summary>
internal static class ProcessTree
{
    private const double TicksPerSecond = 100;

    /// <summary>Returns the user and system time so far, also of children that have ended.</summary>
    public static double CpuSeconds(int process)
    {
        try
        {
            string stat = File.ReadAllText($"/proc/{process}/stat");
            string[] fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');

            // These fields are cutime and cstime.
            long ticks = fields[13..15].Sum(field => long.Parse(field, CultureInfo.InvariantCulture));
            return OwnCpuSeconds(process) + (ticks / TicksPerSecond) + ChildrenOf(process).Sum(CpuSeconds);
        }
        catch (IOException) when (!Directory.Exists($"/proc/{process}"))
        {
            // A child has just ended, and its time moves to its parent.
            return 0;
        }
    }

    /// <summary>
    /// A replica may lag behind the acknowledged writes. Its work must count for this turn, and must not slow the
    /// next system down. After five seconds the run continues anyway.
    /// </summary>
    public static async Task WaitUntilIdleAsync(Func<double> cpuSeconds, CancellationToken token)
    {
        const double IdleCores = 0.15;
        TimeSpan interval = TimeSpan.FromMilliseconds(100);
        for (TimeSpan waited = TimeSpan.Zero; waited < TimeSpan.FromSeconds(5); waited += interval)
        {
            double before = cpuSeconds();
            await Task.Delay(interval, token);
            if (cpuSeconds() - before < IdleCores * interval.TotalSeconds)
            {
                return;
            }
        }
    }

    /// <summary>Reads the clock of a process, because /proc counts in steps of 10 ms, which is coarse for a short turn.</summary>
    private static double OwnCpuSeconds(int process) =>
        GetCpuClock(process, out int clock) == 0 && GetTime(clock, out TimeSpec time) == 0
            ? time.Seconds + (time.Nanoseconds / 1e9)
            : 0;

    [DllImport("libc", EntryPoint = "clock_getcpuclockid")]
    private static extern int GetCpuClock(int process, out int clock);

    [DllImport("libc", EntryPoint = "clock_gettime")]
    private static extern int GetTime(int clock, out TimeSpec time);

    private static IEnumerable<int> ChildrenOf(int process) =>
        File.ReadAllText($"/proc/{process}/task/{process}/children")
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(child => int.Parse(child, CultureInfo.InvariantCulture));

    private readonly record struct TimeSpec(long Seconds, long Nanoseconds);
}
