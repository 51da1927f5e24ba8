using DotNext.Diagnostics;

namespace Loom.Raft.Model;

/// <summary>
/// Learns how regularly the beats of one link arrive, and says which silence is unusual there. It wraps DotNext's accrual
/// failure detector. Times are ns, and come as arguments. Not safe for several threads.
/// </summary>
/// <param name="interval">The expected time between two beats.</param>
internal sealed class SilenceDetector(long interval)
{
    /// <summary>By the beats so far, a live peer is this silent once in 10^8 times.</summary>
    private const double Threshold = 8;

    /// <summary>Fewer beats say little about a link.</summary>
    private const int LeastBeats = 8;

    /// <summary>A busy machine holds up a thread by tens of ms, however short the interval is.</summary>
    private const long SchedulingDeviation = 15_000_000;

    private const long Precision = 1_000_000;

    // DotNext ignores each beat that comes above its threshold, and then suspects that peer for ever.
    private readonly PhiAccrualFailureDetector phi = new(TimeSpan.FromTicks(interval / 100))
    {
        Threshold = double.MaxValue,
        MinStdDeviation = TimeSpan.FromTicks(LeastDeviationOf(interval) / 100),
    };

    private readonly long leastDeviation = LeastDeviationOf(interval);
    private readonly long halfInterval = interval / 2;

    /// <summary>The sum of the learned gaps. It is the clock that DotNext sees.</summary>
    private long elapsed = interval;
    private long unusual = interval;
    private int beats;
    private bool hasBacklog;

    /// <summary>With perfectly even gaps, DotNext's phi can become NaN for good (findings/dotnext-phi-even-beats.sh).</summary>
    private long dither = 50_000;

    /// <summary>The shortest unusual silence; long.MaxValue while too few beats are known.</summary>
    public long Timeout => beats < LeastBeats ? long.MaxValue : unusual;

    /// <summary>
    /// Takes the time between two beats. An outage would blunt the detector. So it counts only as one late beat, and the
    /// beats that it has held up do not count.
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

    /// <summary>Phi after this silence; 0 before the first beat.</summary>
    public double Suspicion(long silence) => phi.GetValue(StampOf(elapsed + silence));

    private long FindUnusual()
    {
        (long usual, long above) = (0, unusual + Precision);
        while (Suspicion(above) < Threshold)
        {
            (usual, above) = (above, 2 * above);
        }

        while (above - usual > Precision)
        {
            long middle = (usual + above) / 2;
            (usual, above) = Suspicion(middle) < Threshold ? (middle, above) : (usual, middle);
        }

        return above;
    }

    /// <summary>A link without jitter gets about five of these beyond the interval: 178 ms in all with the default one.</summary>
    private static long LeastDeviationOf(long interval) => Math.Max(SchedulingDeviation, interval * 15 / 100);

    private static Timestamp StampOf(long time) => new(TimeSpan.FromTicks(time / 100));
}
