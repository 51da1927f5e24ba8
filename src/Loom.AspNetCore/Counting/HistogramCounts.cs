namespace Loom.AspNetCore.Counting;

/// <summary>
/// A histogram of durations in seconds. Any thread can record a value without a lock, so a read may see a value in the
/// counts that is not in the sum yet.
/// </summary>
internal sealed class HistogramCounts(IReadOnlyList<double> bounds)
{
    private const double Nano = 1e9;

    // There is one more count than bounds, for the values above the last bound.
    private readonly long[] counts = new long[bounds.Count + 1];

    // The sum is a double, because a long would overflow when a million jobs have waited three hours each.
    private double nanoseconds;

    public IReadOnlyList<double> Bounds => bounds;

    public double Sum => Volatile.Read(ref nanoseconds) / Nano;

    public void Record(double seconds)
    {
        int bucket = 0;
        while (bucket < bounds.Count && seconds > bounds[bucket])
        {
            bucket++;
        }

        Interlocked.Increment(ref counts[bucket]);
        double more = Math.Truncate(seconds * Nano);
        double seen;
        do
        {
            seen = Volatile.Read(ref nanoseconds);
        } while (!Interlocked.CompareExchange(ref nanoseconds, seen + more, seen).Equals(seen));
    }

    /// <summary>
    /// Returns for each bound how many values were at or below it, followed by the number of all values.
    /// </summary>
    public long[] Cumulative()
    {
        long[] cumulative = new long[counts.Length];
        long sum = 0;
        for (int i = 0; i < counts.Length; i++)
        {
            cumulative[i] = sum += Interlocked.Read(ref counts[i]);
        }

        return cumulative;
    }
}
