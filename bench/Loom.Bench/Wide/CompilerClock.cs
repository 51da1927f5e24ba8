using System.Globalization;

namespace Loom.Bench.Wide;

/// <summary>Counts the CPU time of the threads on which .NET optimizes methods, from its creation on.</summary>
internal sealed class CompilerClock(int[] processes)
{
    /// <summary>The start of such a thread's name. Linux keeps only 15 characters.</summary>
    private const string ThreadName = ".NET Tiered";

    /// <summary>An idle thread ends, and a new one starts at zero, so the times are kept by thread.</summary>
    private readonly Dictionary<string, long> start = Read(processes);

    public double Seconds => Read(processes).Sum(thread => thread.Value - start.GetValueOrDefault(thread.Key)) / 1e9;

    private static Dictionary<string, long> Read(int[] processes)
    {
        Dictionary<string, long> nanoseconds = [];
        foreach (string thread in processes.SelectMany(id => Directory.EnumerateDirectories($"/proc/{id}/task")))
        {
            try
            {
                if (File.ReadAllText($"{thread}/comm").StartsWith(ThreadName, StringComparison.Ordinal))
                {
                    string ran = File.ReadAllText($"{thread}/schedstat").Split(' ')[0];
                    nanoseconds[thread] = long.Parse(ran, CultureInfo.InvariantCulture);
                }
            }
            catch (IOException)
            {
                // The thread ended between the listing and the read.
            }
        }

        return nanoseconds;
    }
}
