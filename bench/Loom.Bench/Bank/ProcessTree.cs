using System.Globalization;

namespace Loom.Bench.Bank;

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

            // These fields are utime, stime, cutime and cstime.
            long ticks = fields[11..15].Sum(field => long.Parse(field, CultureInfo.InvariantCulture));
            return (ticks / TicksPerSecond) + ChildrenOf(process).Sum(CpuSeconds);
        }
        catch (IOException) when (!Directory.Exists($"/proc/{process}"))
        {
            // A child has just ended, and its time moves to its parent.
            return 0;
        }
    }

    /// <summary>Returns the bytes written to files so far, also by children that have ended.</summary>
    public static long WrittenBytes(int process)
    {
        // The field write_bytes would count a whole block of the page cache, which may be megabytes, for each small write.
        const string Field = "wchar:";
        try
        {
            string line = File.ReadLines($"/proc/{process}/io")
                .First(one => one.StartsWith(Field, StringComparison.Ordinal));
            return long.Parse(line.AsSpan(Field.Length), CultureInfo.InvariantCulture)
                + ChildrenOf(process).Sum(WrittenBytes);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The process has just ended, or belongs to another user, as PostgreSQL's may.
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
        TimeSpan interval = TimeSpan.FromMilliseconds(200);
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

    private static IEnumerable<int> ChildrenOf(int process) =>
        File.ReadAllText($"/proc/{process}/task/{process}/children")
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(child => int.Parse(child, CultureInfo.InvariantCulture));
}
