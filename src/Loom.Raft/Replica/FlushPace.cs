namespace Loom.Raft.Replica;

/// <summary>
/// Notices that the leader's disk is much slower than those of the other members (rule E8).
/// </summary>
/// <remarks>
/// <para>It samples appended entries, and compares the time until each was flushed here with the time until it was
/// committed.</para>
/// <para>If the quorum needs this disk, a commit is never sooner than the flush, so the leader does not find itself
/// slow. Nor does it if all disks are equally slow, when no other leader would be better. The time of a commit includes
/// the network, so over distant links a flush may take four round trips before it counts as slow.</para>
/// </remarks>
internal sealed class FlushPace
{
    /// <summary>
    /// The time for which the timings of sampled entries are kept, and for which the disk must have been slow, in ns.
    /// </summary>
    private const long Window = 5_000_000_000;

    /// <summary>
    /// The flush time up to which a disk never counts as slow, because a transfer of leadership would gain nothing, in
    /// ns.
    /// </summary>
    private const long MinSlowFlush = 20_000_000;
    private const long SampleInterval = 50_000_000;
    private const int Ratio = 4;
    private const int MinSamples = 20;

    /// <summary>
    /// The max number of entries whose flush and commit are timed: those of one <c>Window</c>, and as many again that
    /// wait for their flush. While the list is full, no further entry is timed.
    /// </summary>
    private const int MaxSamples = 200;

    private readonly List<Sample> samples = [];
    private readonly List<long> sorted = [];
    private long nextSample;
    private long sampledIndex;
    private long slowSince = long.MaxValue;

    /// <summary>The position in the list of timed entries of the first one that is not committed yet.</summary>
    private int committed;

    /// <summary>
    /// The position in the list of timed entries of the first one that is not flushed on this member yet.
    /// </summary>
    private int flushed;

    /// <summary>Forgets all samples, because this member does not lead.</summary>
    public void Clear()
    {
        samples.Clear();
        committed = 0;
        flushed = 0;
        slowSince = long.MaxValue;
        sampledIndex = 0;
    }

    /// <summary>
    /// Updates the timings of some recent entries, and returns whether the median flush here has taken more than four
    /// times as long as the median commit for the last five seconds.
    /// </summary>
    /// <param name="now">The current time, in ns.</param>
    /// <param name="last">The index of the last entry in this log.</param>
    /// <param name="commit">The commit index.</param>
    /// <param name="durable">The index up to which this log is flushed.</param>
    public bool IsSlow(long now, long last, long commit, long durable)
    {
        bool hasNewFlush = Finish(now, commit, durable);
        if (last > sampledIndex && now >= nextSample && samples.Count < MaxSamples)
        {
            samples.Add(new Sample(last, now, 0, 0));
            nextSample = now + SampleInterval;
            sampledIndex = last;
        }

        if (hasNewFlush)
        {
            Evaluate(now);
        }

        return now - slowSince >= Window;
    }

    /// <summary>
    /// Returns whether a committed entry has waited for its flush here more than four times as long as it took to be
    /// committed, or five seconds longer. Call <see cref="IsSlow"/> first, which updates the timings.
    /// </summary>
    /// <remarks>
    /// Merely being behind the commit says nothing. With equal disks the others finish first by chance, and an entry
    /// that has just missed a flush here takes twice as long.
    /// </remarks>
    /// <param name="now">The current time, in ns.</param>
    public bool IsFarBehind(long now)
    {
        for (int i = flushed; i < committed; i++)
        {
            Sample sample = samples[i];
            if (now - sample.At > Math.Min(Ratio * sample.Committed, sample.Committed + Window))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Records how long the sampled entries have taken that are now committed or flushed, and drops old samples.
    /// Returns whether any was newly flushed.
    /// </summary>
    private bool Finish(long now, long commit, long durable)
    {
        for (; committed < samples.Count && commit >= samples[committed].Index; committed++)
        {
            samples[committed] = samples[committed] with { Committed = Math.Max(1, now - samples[committed].At) };
        }

        bool hasNewFlush = flushed < samples.Count && durable >= samples[flushed].Index;
        for (; flushed < samples.Count && durable >= samples[flushed].Index; flushed++)
        {
            samples[flushed] = samples[flushed] with { Flushed = Math.Max(1, now - samples[flushed].At) };
        }

        int old = 0;
        while (old < samples.Count && samples[old].IsWhole && now - samples[old].At > Window)
        {
            old++;
        }

        samples.RemoveRange(0, old);
        committed -= old;
        flushed -= old;
        return hasNewFlush;
    }

    private void Evaluate(long now)
    {
        long own = Median(static s => s.Flushed);
        if (own > MinSlowFlush && own > Ratio * Median(static s => s.Committed))
        {
            slowSince = Math.Min(slowSince, now);
        }
        else
        {
            slowSince = long.MaxValue;
        }
    }

    /// <summary>
    /// Returns the median of the duration that <paramref name="time"/> selects, over the sampled entries that are both
    /// committed and flushed, or 0 while there are too few of them.
    /// </summary>
    private long Median(Func<Sample, long> time)
    {
        sorted.Clear();
        foreach (Sample sample in samples)
        {
            if (sample.IsWhole)
            {
                sorted.Add(time(sample));
            }
        }

        if (sorted.Count < MinSamples)
        {
            return 0;
        }

        sorted.Sort();
        return sorted[sorted.Count / 2];
    }

    /// <summary>
    /// One entry's index, the time of its append, and how long it took to be committed and to be flushed here. Each
    /// duration is 0 until it is known.
    /// </summary>
    private readonly record struct Sample(long Index, long At, long Committed, long Flushed)
    {
        public bool IsWhole => Committed > 0 && Flushed > 0;
    }
}
