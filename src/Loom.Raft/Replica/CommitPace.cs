using Loom.Raft.Consensus;

namespace Loom.Raft.Replica;

/// <summary>What makes a leader's writes much slower than they would be under another leader.</summary>
internal enum Bottleneck
{
    None,

    /// <summary>The other voters commit entries long before the leader has flushed them.</summary>
    Disk,

    /// <summary>Entries wait on the leader's links, while the other voters reach each other quickly.</summary>
    Link,
}

/// <summary>Measures how long a leader's entries take until it can acknowledge them (rule E8).</summary>
/// <remarks>
/// <para>It times some entries until they are both committed and flushed here, and compares that with the time that
/// they would have taken <i>elsewhere</i>, under another leader. Usually that is the time of the commit, which the other
/// voters reach without this disk. For an entry that has waited on this leader's links for an election timeout, it is
/// what a successor would need (<see cref="RaftCore.SuccessorCommitTime"/>).</para>
/// <para>The leader is too slow if it takes four times as long: for one entry while things get no better, or for most
/// entries during five seconds. If all disks are slow, or the quorum needs this one, both times are about equal.</para>
/// </remarks>
internal sealed class CommitPace(RaftCore core, IReplicaLog log, long electionTimeout)
{
    /// <summary>How long the timings of an entry are kept, and how long most entries must have been slow, in ns.</summary>
    private const long Window = 5_000_000_000;

    /// <summary>The time up to which an entry never counts as slow, because another leader would gain nothing, in ns.</summary>
    private const long MinSlow = 20_000_000;
    private const long SampleInterval = 50_000_000;
    private const int Ratio = 4;
    private const int MinSamples = 20;

    /// <summary>
    /// The max number of entries that are timed: those of one <c>Window</c>, and as many again that still wait. While
    /// the list is full, no further entry is timed.
    /// </summary>
    private const int MaxSamples = 200;

    private readonly StallDetector flush = new(electionTimeout / 2);
    private readonly List<Sample> samples = [];
    private readonly List<long> sorted = [];
    private long nextSample;
    private long sampledIndex;

    /// <summary>Since when the median entry has been too slow, or long.MaxValue if it is not.</summary>
    private long slowSince = long.MaxValue;

    /// <summary>Since when entries have been piling up on the links, or long.MaxValue if they are not.</summary>
    private long pilingSince = long.MaxValue;

    /// <summary>What has held up most entries for five seconds, as of the last one that was finished.</summary>
    private Bottleneck lasting;

    /// <summary>The position in the list of timed entries of the first one that is not committed yet.</summary>
    private int committed;

    /// <summary>The position in the list of timed entries of the first one that is not flushed on this member yet.</summary>
    private int flushed;

    /// <summary>The time at which the present flush counts as hung, or long.MaxValue if none is under way.</summary>
    public long Deadline => flush.Deadline;

    /// <summary>Updates the timings, and returns what holds this leader up. Call it after every step, in every role.</summary>
    public Bottleneck Measure(long now)
    {
        flush.Tick(now, log.WriteSequence, log.DurableSequence);
        if (core.Role != RaftRole.Leader)
        {
            Clear();
            return Bottleneck.None;
        }

        if (Finish(now))
        {
            CompareMedians(now);
        }

        TakeSample(now);
        if (IsPilingUp(now) || (lasting == Bottleneck.Link && core.SuccessorCommitTime is not null))
        {
            return Bottleneck.Link;
        }

        bool isDiskSlow = lasting == Bottleneck.Disk || (flush.IsOverdue(now) && IsFlushFarBehind(now));
        return isDiskSlow ? Bottleneck.Disk : Bottleneck.None;
    }

    /// <summary>
    /// Returns whether a time is much longer than under another leader. Merely being longer says nothing: with equal
    /// disks the others finish first by chance, and an entry that has just missed a flush here takes twice as long.
    /// </summary>
    private static bool IsMuchLonger(long here, long elsewhere) =>
        here > Math.Min(Ratio * elsewhere, elsewhere + Window);

    private void Clear()
    {
        samples.Clear();
        committed = 0;
        flushed = 0;
        slowSince = long.MaxValue;
        pilingSince = long.MaxValue;
        lasting = Bottleneck.None;
        sampledIndex = 0;
    }

    private void TakeSample(long now)
    {
        if (log.LastIndex > sampledIndex && now >= nextSample && samples.Count < MaxSamples)
        {
            samples.Add(new Sample(log.LastIndex, now, core.UncommittedBytes));
            nextSample = now + SampleInterval;
            sampledIndex = log.LastIndex;
        }
    }

    /// <summary>
    /// Returns how long an entry would have taken under another leader, if it has waited so long for its commit here. A
    /// commit within an election timeout is never held against the links, because an election costs time too.
    /// </summary>
    private long Elsewhere(long waited) =>
        waited > electionTimeout && core.SuccessorCommitTime is { } successor ? Math.Min(waited, successor) : waited;

    private bool IsFlushFarBehind(long now)
    {
        for (int i = flushed; i < committed; i++)
        {
            if (IsMuchLonger(now - samples[i].At, samples[i].Committed))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Returns whether the oldest uncommitted entry is far overdue, and writes keep coming faster than the links carry
    /// them. That must last a moment, because a process that wakes from a pause has responses still to read.
    /// </summary>
    private bool IsPilingUp(long now)
    {
        long waited = committed < samples.Count ? now - samples[committed].At : 0;
        bool isPiling = IsMuchLonger(waited, Elsewhere(waited)) && HasBacklogGrown();
        pilingSince = isPiling ? Math.Min(pilingSince, now) : long.MaxValue;
        return isPiling && now - pilingSince >= electionTimeout / 5;
    }

    /// <summary>
    /// Returns whether half as many bytes again wait for their commit as shortly after the oldest of them came. If not,
    /// they are one large entry or one burst, which will pass, and which a new leader would have to send anew.
    /// </summary>
    private bool HasBacklogGrown()
    {
        long burstEnd = samples[committed].At + (electionTimeout / 4);
        long before = 0;
        for (int i = committed; i < samples.Count && samples[i].At <= burstEnd; i++)
        {
            before = Math.Max(before, samples[i].Backlog);
        }

        return core.UncommittedBytes > before + (before / 2);
    }

    /// <summary>
    /// Records how long the timed entries have taken that are now committed or flushed, and drops old timings. Returns
    /// whether a further entry is now both.
    /// </summary>
    private bool Finish(long now)
    {
        int finishedBefore = Math.Min(committed, flushed);
        for (; committed < samples.Count && core.Commit >= samples[committed].Index; committed++)
        {
            long waited = Math.Max(1, now - samples[committed].At);
            samples[committed] = samples[committed] with { Committed = waited, Elsewhere = Elsewhere(waited) };
        }

        for (; flushed < samples.Count && log.DurableIndex >= samples[flushed].Index; flushed++)
        {
            samples[flushed] = samples[flushed] with { Flushed = now - samples[flushed].At };
        }

        int finished = Math.Min(committed, flushed);
        int old = 0;
        while (old < finished && now - samples[old].At - samples[old].Here > Window)
        {
            old++;
        }

        samples.RemoveRange(0, old);
        committed -= old;
        flushed -= old;
        return finished > finishedBefore;
    }

    /// <summary>
    /// Compares the medians of the entries that were finished lately. The newest one must be slow too, because many
    /// entries that waited behind one large entry weigh on the medians after the delay has passed.
    /// </summary>
    private void CompareMedians(long now)
    {
        int finished = Math.Min(committed, flushed);
        long here = finished < MinSamples ? 0 : Median(finished, static sample => sample.Here);
        bool isSlow = here > MinSlow && IsMuchLonger(here, Median(finished, static sample => sample.Elsewhere));
        slowSince = isSlow ? Math.Min(slowSince, now) : long.MaxValue;

        Sample newest = samples[finished - 1];
        lasting =
            !isSlow || now - slowSince < Window || !IsMuchLonger(newest.Here, newest.Elsewhere) ? Bottleneck.None
            : newest.Elsewhere < newest.Committed ? Bottleneck.Link
            : Bottleneck.Disk;
    }

    private long Median(int count, Func<Sample, long> time)
    {
        sorted.Clear();
        for (int i = 0; i < count; i++)
        {
            sorted.Add(time(samples[i]));
        }

        sorted.Sort();
        return sorted[count / 2];
    }

    /// <summary>The timings of one entry. Each duration is in ns, and is 0 until it is known.</summary>
    /// <param name="Index">The entry's index.</param>
    /// <param name="At">The time of its append.</param>
    /// <param name="Backlog">The bytes that waited for their commit then, with its own.</param>
    private readonly record struct Sample(long Index, long At, long Backlog)
    {
        public long Committed { get; init; }

        public long Flushed { get; init; }

        /// <summary>How long the entry would have taken under another leader.</summary>
        public long Elsewhere { get; init; }

        /// <summary>How long it took until this leader could acknowledge the entry.</summary>
        public long Here => Math.Max(Committed, Flushed);
    }
}
