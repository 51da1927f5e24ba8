namespace Loom.Store.Diagnostics;

/// <summary>The rate and the latency of one member's writes in one time interval of a chart on the dashboard.</summary>
/// <param name="Rate">The writes per second.</param>
/// <param name="P99Microseconds">The highest 99th percentile of any sample in the step, or 0 if there was no
/// write.</param>
internal readonly record struct WriteStep(double Rate, long P99Microseconds);

/// <summary>
/// Keeps the rate and the latency of this member's writes for the last day, for the dashboard's charts. It holds one
/// sample of 24 bytes for each ten seconds, in memory only. Times are ages by the monotonic clock, so the clocks of
/// members need not agree.
/// </summary>
internal sealed class WriteHistory : IDisposable
{
    /// <summary>
    /// The number of time intervals into which the dashboard's chart of writes is divided. In a chart of one hour, each
    /// has one sample of ten seconds.
    /// </summary>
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

    // When the oldest sample started, in seconds since the member was opened. Each other sample starts where the
    // previous one ends.
    private double oldest;

    public WriteHistory(WriteTimes times, TimeProvider time)
    {
        this.times = times;
        this.time = time;
        opened = time.GetTimestamp();
        timer = time.CreateTimer(_ => Keep(), null, Interval, Interval);
    }

    /// <summary>
    /// Returns the rate and latency of writes for each interval of a chart that covers the latest
    /// <paramref name="span"/>, newest first. Intervals before the member's start are left out.
    /// </summary>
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
                double endAge = open.End - sample.End;
                double startAge = open.End - began;
                began = sample.End;

                // A sample may lie in several steps, and each gets its share.
                for (int i = (int)Math.Min(Steps, endAge / width); i < Steps && i * width < startAge; i++)
                {
                    double shared = Math.Min(startAge, (i + 1) * width) - Math.Max(endAge, i * width);
                    if (shared > 0)
                    {
                        steps[i].Seconds += shared;
                        steps[i].Writes += sample.Writes * shared / (startAge - endAge);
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

    /// <summary>
    /// Returns the count and the p99 latency of the writes since the newest stored sample. <paramref name="buckets"/>
    /// is the current histogram of the durations of all writes.
    /// </summary>
    private Sample Since(List<(long Microseconds, long Count)> buckets)
    {
        long Added((long Microseconds, long Count) bucket) =>
            bucket.Count - counted.GetValueOrDefault(bucket.Microseconds);

        long writes = buckets.Sum(Added);
        long seen = 0;
        long p99 = writes == 0 ? 0 : buckets.First(bucket => (seen += Added(bucket)) >= 0.99 * writes).Microseconds;
        return new Sample(time.GetElapsedTime(opened).TotalSeconds, writes, p99);
    }

    /// <summary>The count and the p99 latency of this member's writes between two measurements.</summary>
    /// <param name="End">The end of the interval, in seconds since the member was opened.</param>
    /// <param name="Writes">The number of writes that ended in the interval.</param>
    /// <param name="P99Microseconds">The 99th percentile of their durations.</param>
    private readonly record struct Sample(double End, long Writes, long P99Microseconds);
}
