using System.Diagnostics;

namespace Loom.Bench.Bank;

/// <summary>
/// Callers that each repeat a call for some time. Unlike <see cref="Cluster.ClosedLoop"/>, it records the calls that end
/// after that time, because a starved call ends only when the others stop. It also allocates no histograms, which
/// would count as bytes of the operation.
/// </summary>
internal sealed class CallerLoop(TimeSpan duration, Func<Task> call)
{
    private readonly Lock gate = new();
    private readonly Stopwatch clock = new();
    private long succeeded;
    private long succeededInTime;
    private long failed;
    private TimeSpan slowest;
    private string? firstError;

    public async Task<CallerResult> RunAsync(int callers)
    {
        clock.Start();
        await Task.WhenAll(Enumerable.Range(0, callers).Select(_ => Task.Run(RepeatAsync)));

        // Many callers finish with less and less contention, so their late calls say nothing about the rate.
        // The last call of a single caller is like all others, and it matters if there are only a few.
        double perSecond =
            callers == 1 ? succeeded / clock.Elapsed.TotalSeconds : succeededInTime / duration.TotalSeconds;
        return new CallerResult(perSecond, succeeded, failed, slowest.TotalMilliseconds, firstError);
    }

    private async Task RepeatAsync()
    {
        for (TimeSpan start = clock.Elapsed; start < duration; start = clock.Elapsed)
        {
            try
            {
                await call();
                Record(start, error: null);
            }
            catch (LoomException exception)
            {
                Record(start, exception.Message);

                // Without a pause, a call that is refused at once would take the CPU from the others.
                await Task.Delay(10);
            }
        }
    }

    private void Record(TimeSpan start, string? error)
    {
        TimeSpan end = clock.Elapsed;
        lock (gate)
        {
            slowest = end - start > slowest ? end - start : slowest;
            if (error is null)
            {
                succeeded++;
                succeededInTime += end <= duration ? 1 : 0;
            }
            else
            {
                failed++;
                firstError ??= error;
            }
        }
    }
}
