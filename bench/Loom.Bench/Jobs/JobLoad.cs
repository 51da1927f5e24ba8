namespace Loom.Bench.Jobs;

/// <summary>One load of jobs, the same for every store.</summary>
/// <param name="Workers">Jobs that a process runs at once. It has as many producers.</param>
/// <param name="Backlog">The most jobs that wait or run, in all processes together.</param>
/// <param name="Lead">Unmeasured time at the start.</param>
/// <param name="Measured">The time after it.</param>
internal sealed record JobLoad(int Workers, int Backlog, TimeSpan Lead, TimeSpan Measured)
{
    public const int PayloadBytes = 64;

    /// <summary>The longest wait for a response, or for a backlog to end. The run fails after it.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    /// <summary>Asks every 20 ms.</summary>
    public static async Task UntilAsync(string what, Func<Task<bool>> isTrue, CancellationToken token)
    {
        long end = Environment.TickCount64 + (long)Timeout.TotalMilliseconds;
        while (!await isTrue())
        {
            if (Environment.TickCount64 > end)
            {
                throw new TimeoutException($"The bench waited {Timeout.TotalSeconds} s for {what}.");
            }

            await Task.Delay(20, token);
        }
    }
}

/// <summary>What one load measured. The costs of a job are known only for Loom.</summary>
internal sealed record JobResult(double PerSecond, double? EntriesPerJob = null, double? CpuMicrosPerJob = null);
