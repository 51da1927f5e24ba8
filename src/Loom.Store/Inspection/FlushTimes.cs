using System.Diagnostics.Metrics;
using Loom.Raft.Diagnostics;

namespace Loom.Store.Inspection;

/// <summary>
/// Keeps how long the last flushes of one member's log took. The doctor checks these real flushes, so it never writes to
/// a disk that may be in trouble.
/// </summary>
internal sealed class FlushTimes : IDisposable
{
    /// <summary>The doctor needs this many flushes before it calls a disk slow, because the few of a start say little.</summary>
    public const int Fewest = 10;

    private const int Kept = 64;

    /// <summary>An idle member must not be blamed for a slow disk of long ago.</summary>
    private const long RecentMilliseconds = 15 * 60_000;

    /// <summary>Flushes that took this long together are enough. Otherwise a disk that has become very slow would show only after minutes.</summary>
    private const double EnoughSeconds = 5;

    private readonly MeterListener listener = new();
    private readonly (long At, double Seconds)[] flushes = new (long, double)[Kept];
    private readonly Lock gate = new();
    private long count;

    /// <param name="directory">The member's data directory, by which its meter is found.</param>
    public FlushTimes(string directory)
    {
        KeyValuePair<string, object?> own = new(MemberMeter.DirectoryTag, Path.GetFullPath(directory));
        listener.InstrumentPublished = (instrument, listening) =>
        {
            if (instrument.Name == "loom.log.flush.duration" && instrument.Meter.Tags?.Contains(own) == true)
            {
                listening.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>((_, seconds, _, _) => Add(seconds));
        listener.Start();
    }

    /// <summary>How many of the newest flushes count, and their median; 0 without any.</summary>
    public (int Count, double Milliseconds) Recent()
    {
        long since = Environment.TickCount64 - RecentMilliseconds;
        List<double> recent = [];
        double total = 0;
        lock (gate)
        {
            for (long number = count - 1; number >= Math.Max(0, count - Kept); number--)
            {
                (long at, double seconds) = flushes[number % Kept];
                if (at < since || (recent.Count >= Fewest && total >= EnoughSeconds))
                {
                    break;
                }

                recent.Add(seconds);
                total += seconds;
            }
        }

        recent.Sort();
        return (recent.Count, recent.Count == 0 ? 0 : Math.Round(recent[recent.Count / 2] * 1000, 3));
    }

    public void Dispose() => listener.Dispose();

    /// <summary>Notes a flush that has just ended.</summary>
    public void Add(double seconds)
    {
        lock (gate)
        {
            flushes[count++ % Kept] = (Environment.TickCount64, seconds);
        }
    }
}
