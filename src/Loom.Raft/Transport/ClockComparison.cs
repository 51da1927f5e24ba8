using Loom.Raft.Model;

namespace Loom.Raft.Transport;

/// <summary>
/// Compares the rate of a peer's clock with ours, for the doctor. Read leases assume that the rates are close (G2). Each
/// ping carries the sender's clock, so no message is added. Takes time as an argument, and is not thread-safe.
/// </summary>
/// <remarks>
/// One ping may be held up for any time. So only the fastest one of each window counts, which took less than a round
/// trip. The oldest and the newest window are up to 35 s apart. There a round trip of 80 ms is an error of 0.23 %.
/// </remarks>
internal sealed class ClockComparison
{
    private const long Window = 5_000_000_000;
    private const int Windows = 8;

    private readonly Queue<Sample> closed = new();
    private Sample? fastest;
    private long windowEnds;

    /// <summary>Null until two windows have ended.</summary>
    public ClockRate? Rate { get; private set; }

    /// <param name="sent">By the peer's clock, ns.</param>
    /// <param name="now">By ours, ns.</param>
    /// <param name="roundTrip">Smoothed, ns; NaN: not measured yet.</param>
    public void Add(long sent, long now, double roundTrip)
    {
        if (double.IsNaN(roundTrip))
        {
            return;
        }

        // A window begins with a ping. So the pings that a pause of this process has queued never fill one alone.
        windowEnds = fastest is null ? now + Window : windowEnds;
        Sample best = fastest is { } known && known.Lag <= now - sent ? known : new Sample(now, now - sent, roundTrip);
        fastest = now < windowEnds ? best : null;
        if (fastest is null)
        {
            Close(best with { RoundTrip = Math.Max(best.RoundTrip, roundTrip) });
        }
    }

    /// <summary>The next ping may come from another machine, or from one that has booted since.</summary>
    public void Forget()
    {
        closed.Clear();
        (fastest, Rate) = (null, null);
    }

    private void Close(Sample newest)
    {
        if (closed.TryPeek(out Sample oldest) && newest.At - oldest.At is > 0 and long span)
        {
            Rate = new ClockRate(
                (double)(oldest.Lag - newest.Lag) / span,
                Math.Max(oldest.RoundTrip, newest.RoundTrip) / span
            );
        }

        closed.Enqueue(newest);
        if (closed.Count == Windows)
        {
            _ = closed.Dequeue();
        }
    }

    /// <summary>Its lag is the offset of the two clocks, plus the time that the ping took.</summary>
    private readonly record struct Sample(long At, long Lag, double RoundTrip);
}
