using Loom.Raft.Model;

namespace Loom.Raft.Transport;

/// <summary>
/// Compares another process's monotonic clock with the one here, by its pongs (G8). The comparison outlives a
/// connection, so it sees a pause that has broken one. Takes time as an argument, and is not thread-safe.
/// </summary>
/// <remarks>
/// Any two pongs bound the rate from both sides, however long they were held up. The pair with the narrowest bounds
/// counts. With the default timeouts the kept pongs span 32 s. There a round trip of 80 ms is an error of 0.25 %.
/// </remarks>
internal sealed class ClockComparison
{
    private const int Kept = 64;

    /// <summary>A clock counts as wrong for so long after it was last found wrong, ns.</summary>
    private const long Distrust = 30_000_000_000;

    /// <summary>After a pause of this length the clock is measured anew. A shorter one counts as a wrong rate too.</summary>
    private const long LongPause = 1_000_000_000;

    /// <summary>A clock has paused if it has lost this much more than its margin allows. The shortest lease has 50 ms to spare.</summary>
    private const long ShortestPause = 10_000_000;

    /// <summary>A rate that has moved by more is measured anew. Older pongs would hide the change.</summary>
    private const double Steady = 0.01;

    private readonly List<Sample> samples = [];
    private ulong process;
    private long differsUntil = long.MinValue;

    public ClockReading Reading { get; private set; }

    /// <param name="pong">Its echo is not later than now.</param>
    /// <param name="now">By the clock here, ns.</param>
    public void Add(Pong pong, long now)
    {
        if (pong.Process != process)
        {
            samples.Clear();
            (process, differsUntil, Reading) = (pong.Process, long.MinValue, default);
        }

        Sample newest = new(pong.Echo, pong.Clock, now);
        ClockPause? pause = ShortPause(newest) ?? Reading.Pause;
        if (Unexplained(newest, ClockRate.Margin) is (>= LongPause, long lost))
        {
            pause = new ClockPause(lost, now);
            samples.Clear();
        }
        else if (Unexplained(newest, Steady).Excess > 0)
        {
            samples.RemoveRange(0, samples.Count - 1);
        }
        else if (samples.Count == Kept)
        {
            samples.RemoveAt(0);
        }

        samples.Add(newest);
        ClockRate? rate = Narrowest();
        differsUntil = rate is { IsSurelyOutsideMargin: true } ? now + Distrust : differsUntil;

        // A clock that is still too slow some pongs later has not paused. Its rate has changed.
        bool isSlow =
            rate is { IsSurelyOutsideMargin: true }
            && pause is { Lost: > 0 and < LongPause }
            && now - pause.Value.SeenAt is > 3 * LongPause and < 10 * LongPause;
        Reading = new ClockReading(rate, now < differsUntil, isSlow ? null : pause);
    }

    /// <summary>Returns the pause that this pong shows of a clock which ran right until now, or null.</summary>
    private ClockPause? ShortPause(Sample newest)
    {
        if (!Reading.IsTrusted)
        {
            return null;
        }

        foreach (Sample older in samples)
        {
            (long theirs, long least, _) = newest.Since(older);
            if (least - theirs >= ShortestPause + (least * ClockRate.Margin))
            {
                return new ClockPause(least - theirs, newest.ReceivedAt);
            }
        }

        return null;
    }

    /// <summary>By how much the rate so far, with this slack, fails to explain a pong. And what the other clock has lost then.</summary>
    private (double Excess, long Lost) Unexplained(Sample newest, double slack)
    {
        (double Excess, long Lost) worst = default;
        if (Reading.Rate is not { } rate)
        {
            return worst;
        }

        foreach (Sample older in samples)
        {
            (long theirs, long least, long most) = newest.Since(older);
            double behind = (least * (1 + rate.Faster - rate.Error - slack)) - theirs;
            double ahead = theirs - (most * (1 + rate.Faster + rate.Error + slack));
            worst = least > 0 && behind > worst.Excess ? (behind, least - theirs) : worst;
            worst = ahead > worst.Excess ? (ahead, most - theirs) : worst;
        }

        return worst;
    }

    private ClockRate? Narrowest()
    {
        ClockRate? best = null;
        for (int newer = 1; newer < samples.Count; newer++)
        {
            for (int older = 0; older < newer; older++)
            {
                (long theirs, long least, long most) = samples[newer].Since(samples[older]);
                (double slowest, double fastest) = ((double)theirs / most, (double)theirs / least);
                if (least > 0 && (best is not { } known || (fastest - slowest) / 2 <= known.Error))
                {
                    best = new ClockRate(((slowest + fastest) / 2) - 1, (fastest - slowest) / 2);
                }
            }
        }

        return best;
    }

    /// <summary>The other clock showed its time between two times of the clock here.</summary>
    private readonly record struct Sample(long AskedAt, long Theirs, long ReceivedAt)
    {
        /// <summary>What has passed on the other clock, and at least and at most on the one here.</summary>
        public (long Theirs, long Least, long Most) Since(Sample older) =>
            (Theirs - older.Theirs, AskedAt - older.ReceivedAt, ReceivedAt - older.AskedAt);
    }
}
