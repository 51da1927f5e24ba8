using Loom.Raft.Model;

namespace Loom.Raft.Transport;

/// <summary>
/// Measures how fast another process's monotonic clock runs compared with the local one, and whether it has paused.
/// Read leases are safe only between clocks that were measured as right (rule G8).
/// </summary>
/// <remarks>
/// <para>The measurements come from pongs. Any two pongs give a lower and an upper bound for the rate, however long
/// they were delayed, and the pair with the narrowest bounds counts. With the default timeouts, the kept pongs span 32
/// s, so a round trip of 80 ms means an error of 0.25 %.</para>
/// <para>The comparison outlives a connection, so it also sees a pause that has broken the connection. The class takes
/// the time as an argument, and is not thread-safe.</para>
/// </remarks>
internal sealed class ClockComparison
{
    private const int Kept = 64;

    /// <summary>How long a clock still counts as wrong after it was last found wrong, in nanoseconds.</summary>
    private const long Distrust = 30_000_000_000;

    /// <summary>
    /// The length of a pause, in nanoseconds, after which the measurement starts over. A shorter pause also shows as a
    /// wrong rate.
    /// </summary>
    private const long LongPause = 1_000_000_000;

    /// <summary>
    /// The nanoseconds that a clock must lose, beyond its margin, to count as paused. The shortest lease has 50 ms to
    /// spare.
    /// </summary>
    private const long ShortestPause = 10_000_000;

    /// <summary>
    /// The relative change in the speed of the peer's clock beyond which its measurement starts over, because older
    /// readings would hide the change.
    /// </summary>
    private const double Steady = 0.01;

    private readonly List<Sample> samples = [];
    private ulong process;
    private long differsUntil = long.MinValue;

    public ClockReading Reading { get; private set; }

    /// <summary>Adds the measurement of one pong, and updates <see cref="Reading"/>.</summary>
    /// <param name="pong">The pong. Its echo must not be later than <paramref name="now"/>.</param>
    /// <param name="now">The local monotonic time, in nanoseconds.</param>
    public void Add(Pong pong, long now)
    {
        if (pong.Process != process)
        {
            samples.Clear();
            process = pong.Process;
            differsUntil = long.MinValue;
            Reading = default;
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

    /// <summary>
    /// Returns the pause that the newest reading of a peer's clock reveals, if that clock was right until now, or null
    /// if there is none.
    /// </summary>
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

    /// <summary>
    /// Returns by how many nanoseconds the newest reading of a peer's clock deviates from that clock's rate so far,
    /// beyond this slack, and how much time the other clock has then lost.
    /// </summary>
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
                double slowest = (double)theirs / most;
                double fastest = (double)theirs / least;
                if (least > 0 && (best is not { } known || (fastest - slowest) / 2 <= known.Error))
                {
                    best = new ClockRate(((slowest + fastest) / 2) - 1, (fastest - slowest) / 2);
                }
            }
        }

        return best;
    }

    /// <summary>One reading of the other clock, which was taken between two readings of the local clock.</summary>
    private readonly record struct Sample(long AskedAt, long Theirs, long ReceivedAt)
    {
        /// <summary>
        /// Returns the time that has passed on the other clock since an older sample, and the min and max time that has
        /// passed on the local clock.
        /// </summary>
        public (long Theirs, long Least, long Most) Since(Sample older) =>
            (Theirs - older.Theirs, AskedAt - older.ReceivedAt, ReceivedAt - older.AskedAt);
    }
}
