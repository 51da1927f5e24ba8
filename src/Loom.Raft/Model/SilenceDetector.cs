using DotNext.Diagnostics;

namespace Loom.Raft.Model;

/// <summary>
/// Learns how regularly the heartbeats of one link arrive, and computes how long a silence must be to be unusual there.
/// On a steady link, a failure is so noticed long before a fixed timeout would expire.
/// </summary>
/// <remarks>
/// It wraps DotNext's phi accrual failure detector. It reads no clock: times are arguments, in nanoseconds. It is not
/// thread-safe.
/// </remarks>
/// <param name="interval">The expected time between two heartbeats.</param>
internal sealed class SilenceDetector(long interval)
{
    /// <summary>
    /// The value of phi from which a silence is unusual. By the heartbeats so far, a live peer is silent for that long
    /// once in 10^8 times.
    /// </summary>
    private const double Threshold = 8;

    /// <summary>
    /// The number of heartbeats that must have arrived before a timeout is computed from them. Fewer say too little
    /// about a link.
    /// </summary>
    private const int LeastBeats = 8;

    /// <summary>
    /// The smallest standard deviation of the gaps between heartbeats that is assumed, in nanoseconds. A busy machine
    /// delays a thread by tens of milliseconds, however short the interval is.
    /// </summary>
    private const long SchedulingDeviation = 15_000_000;

    private const long Precision = 1_000_000;

    // DotNext's own threshold is disabled. DotNext ignores each heartbeat that arrives above it, and would then suspect
    // that peer forever.
    private readonly PhiAccrualFailureDetector phi = new(TimeSpan.FromTicks(interval / 100))
    {
        Threshold = double.MaxValue,
        MinStdDeviation = TimeSpan.FromTicks(LeastDeviationOf(interval) / 100),
    };

    private readonly long leastDeviation = LeastDeviationOf(interval);
    private readonly long halfInterval = interval / 2;

    /// <summary>
    /// The sum of the gaps between heartbeats so far, in nanoseconds. It serves as the clock of DotNext's phi accrual
    /// failure detector.
    /// </summary>
    private long elapsed = interval;
    private long unusual = interval;
    private int beats;
    private bool hasBacklog;

    /// <summary>
    /// Nanoseconds that are added to and subtracted from the gaps between heartbeats in turn. With perfectly even gaps,
    /// the suspicion level (phi) of DotNext's failure detector can become NaN permanently
    /// (findings/dotnext-phi-even-beats.sh).
    /// </summary>
    private long dither = 50_000;

    /// <summary>
    /// The shortest silence that is unusual on this link, or long.MaxValue while too few heartbeats are known.
    /// </summary>
    public long Timeout => beats < LeastBeats ? long.MaxValue : unusual;

    /// <summary>
    /// Learns from the time between two heartbeats. An outage would make the detector too tolerant, so it counts only
    /// as one late heartbeat, and the burst of heartbeats that it has delayed is ignored.
    /// </summary>
    public void Learn(long gap)
    {
        long latest = unusual + (7 * leastDeviation);
        bool isBacklog = hasBacklog && gap < halfInterval;
        hasBacklog = isBacklog || gap > latest;
        if (isBacklog)
        {
            return;
        }

        if (!phi.IsMonitoring)
        {
            phi.ReportHeartbeat(StampOf(elapsed));
        }

        dither = -dither;
        elapsed += Math.Max(0, Math.Min(gap, latest) + dither);
        phi.ReportHeartbeat(StampOf(elapsed));
        beats = Math.Min(beats + 1, LeastBeats);
        unusual = FindUnusual();
    }

    /// <summary>
    /// Returns the level of suspicion (phi) after a silence of this length. It is 0 before the first heartbeat.
    /// </summary>
    public double Suspicion(long silence) => phi.GetValue(StampOf(elapsed + silence));

    private long FindUnusual()
    {
        long usual = 0;
        long above = unusual + Precision;
        while (Suspicion(above) < Threshold)
        {
            usual = above;
            above *= 2;
        }

        while (above - usual > Precision)
        {
            long middle = (usual + above) / 2;
            if (Suspicion(middle) < Threshold)
            {
                usual = middle;
            }
            else
            {
                above = middle;
            }
        }

        return above;
    }

    /// <summary>
    /// Returns the smallest standard deviation that the detector assumes. On a link without jitter, the timeout is the
    /// interval plus about five of these deviations, which is 178 ms for the default interval.
    /// </summary>
    private static long LeastDeviationOf(long interval) => Math.Max(SchedulingDeviation, interval * 15 / 100);

    private static Timestamp StampOf(long time) => new(TimeSpan.FromTicks(time / 100));
}
