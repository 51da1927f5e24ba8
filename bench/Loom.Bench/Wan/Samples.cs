using System.Diagnostics;

namespace Loom.Bench.Wan;

/// <summary>The times of calls, in µs. Safe from any thread.</summary>
internal sealed class Samples
{
    private readonly List<double> times = [];

    public double Mean => times.Average();

    /// <summary>The calls whose task was not complete at once.</summary>
    public int Waits { get; private set; }

    /// <summary>Their share of all calls.</summary>
    public double Waited => Waits / (double)times.Count;

    public double Quantile(double share) => times.Order().ElementAt((int)(share * (times.Count - 1)));

    public async Task TimeAsync<T>(Func<ValueTask<T>> call)
    {
        long began = Stopwatch.GetTimestamp();
        ValueTask<T> task = call();
        bool waits = !task.IsCompleted;
        _ = await task;
        double microseconds = (Stopwatch.GetTimestamp() - began) * 1e6 / Stopwatch.Frequency;
        lock (times)
        {
            times.Add(microseconds);
            Waits += waits ? 1 : 0;
        }
    }

    /// <summary>An open loop: a slow call does not hold the next one back, so it cannot hide others like it.</summary>
    public static async Task<Samples> AtRateAsync<T>(int perSecond, double seconds, Func<int, ValueTask<T>> call)
    {
        Samples samples = new();
        List<Task> calls = [];
        long began = Stopwatch.GetTimestamp();
        while (calls.Count < perSecond * seconds)
        {
            while (calls.Count < Stopwatch.GetElapsedTime(began).TotalSeconds * perSecond)
            {
                int number = calls.Count;
                calls.Add(samples.TimeAsync(() => call(number)));
            }

            await Task.Delay(1);
        }

        await Task.WhenAll(calls);
        return samples;
    }
}
