namespace Loom.Store.Diagnostics;

/// <summary>What one member's writes were in one step of a chart.</summary>
/// <param name="Rate">Writes a second.</param>
/// <param name="P99Microseconds">The highest 99th percentile of any sample in the step; 0: there was no write.</param>
internal readonly record struct WriteStep(double Rate, long P99Microseconds);

/// <summary>
/// The writes that this member took in the last day, for the dashboard's charts. It keeps one sample of 24 bytes for
/// each ten seconds, in memory only. Times are ages by the monotonic clock, so the clocks of members need not agree.
/// </summary>
internal sealed class WriteHistory : IDisposable
{
    /// <summary>The number of steps in a chart. An hour has one sample for each.</summary>
    public const int Steps = 360;

    public static readonly TimeSpan Kept = TimeSpan.FromDays(1);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);
    private static readonly int MaxSamples = (int)(Kept / Interval);

    private readonly WriteTimes times;
    private readonly TimeProvider time;
    private readonly long opened;
    private readonly ITimer timer;
    private readonly Lock gate = new();
    private readonly Queue<Sample> samples = new();

    // The counts of the buckets when the newest sample ended.
    private Dictionary<long, long> counted = [];

    // When the oldest sample began. Each other one began where the one before it ended.
    private double oldest;

    public WriteHistory(WriteTimes times, TimeProvider time)
    {
        (this.times, this.time) = (times, time);
        opened = time.GetTimestamp();
        timer = time.CreateTimer(_ => Keep(), null, Interval, Interval);
    }

    /// <summary>The steps of this span, the newest first. Those before the member's start are left out.</summary>
    public List<WriteStep> Read(TimeSpan span)
    {
        double width = span.TotalSeconds / Steps;
        (double Seconds, double Writes, long P99)[] steps = new (double, double, long)[Steps];
        lock (gate)
        {
            Sample open = Since(times.Read());
            double began = oldest;
            foreach (Sample sample in samples.Append(open))
            {
                (double young, double old) = (open.End - sample.End, open.End - began);
                began = sample.End;

                // A sample may lie in several steps, and each gets its share.
                for (int i = (int)Math.Min(Steps, young / width); i < Steps && i * width < old; i++)
                {
                    double shared = Math.Min(old, (i + 1) * width) - Math.Max(young, i * width);
                    if (shared > 0)
                    {
                        steps[i].Seconds += shared;
                        steps[i].Writes += sample.Writes * shared / (old - young);
                        steps[i].P99 = Math.Max(steps[i].P99, sample.P99Microseconds);
                    }
                }
            }
        }

        return
        [
            .. steps
                .TakeWhile(step => step.Seconds > 0)
                .Select(step => new WriteStep(step.Writes / step.Seconds, step.P99)),
        ];
    }

    public void Dispose() => timer.Dispose();

    private void Keep()
    {
        lock (gate)
        {
            if (samples.Count == MaxSamples)
            {
                oldest = samples.Dequeue().End;
            }

            List<(long Microseconds, long Count)> buckets = times.Read();
            samples.Enqueue(Since(buckets));
            counted = buckets.ToDictionary();
        }
    }

    /// <summary>The sample that began with the end of the newest one, and ends now.</summary>
    private Sample Since(List<(long Microseconds, long Count)> buckets)
    {
        long Added((long Microseconds, long Count) bucket) =>
            bucket.Count - counted.GetValueOrDefault(bucket.Microseconds);

        long writes = buckets.Sum(Added);
        long seen = 0;
        long p99 = writes == 0 ? 0 : buckets.First(bucket => (seen += Added(bucket)) >= 0.99 * writes).Microseconds;
        return new Sample(time.GetElapsedTime(opened).TotalSeconds, writes, p99);
    }

    /// <param name="End">Seconds since the member was opened.</param>
    /// <param name="Writes">How many ended in it.</param>
    /// <param name="P99Microseconds">Of those writes.</param>
    private readonly record struct Sample(double End, long Writes, long P99Microseconds);
}
