namespace Loom.Store.Diagnostics;

/// <summary>
/// A histogram of the durations of this member's writes, for the dashboard. The counts only grow, so any number of
/// members can ask, and each computes its own differences.
/// </summary>
internal sealed class WriteTimes
{
    // Bucket i holds the times up to 2^(i/4) microseconds: steps of 19 %, up to two minutes.
    private const int StepsOfDoubling = 4;
    private const int Buckets = 27 * StepsOfDoubling;

    // Shorter times count as this, because below it several buckets would have the same whole number as their bound.
    private const int LeastMicroseconds = 8;

    private readonly long[] counts = new long[Buckets];
    private long failed;

    /// <summary>The number of writes that were not applied, or whose outcome is unknown.</summary>
    public long Failed => Volatile.Read(ref failed);

    public void Add(TimeSpan time)
    {
        int bucket = (int)
            Math.Ceiling(Math.Log2(Math.Max(LeastMicroseconds, time.TotalMicroseconds)) * StepsOfDoubling);
        Interlocked.Increment(ref counts[Math.Min(bucket, Buckets - 1)]);
    }

    public void AddFailure() => Interlocked.Increment(ref failed);

    /// <summary>Returns the upper bound and the count of each bucket that is not empty.</summary>
    public List<(long Microseconds, long Count)> Read()
    {
        List<(long, long)> read = [];
        for (int i = 0; i < Buckets; i++)
        {
            if (Volatile.Read(ref counts[i]) is > 0 and long count)
            {
                read.Add(((long)Math.Pow(2, (double)i / StepsOfDoubling), count));
            }
        }

        return read;
    }
}
