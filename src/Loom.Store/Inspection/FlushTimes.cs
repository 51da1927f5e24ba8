using System.Diagnostics.Metrics;
using Loom.Raft.Diagnostics;

namespace Loom.Store.Inspection;

/// <summary>
/// Records how long the latest flushes of one member's log took. The doctor rates a disk by these real flushes, so it
/// never has to write to a disk that may be in trouble.
/// </summary>
internal sealed class FlushTimes : IDisposable
{
    /// <summary>
    /// The number of flushes that the doctor needs before it calls a disk slow, because the few flushes of a start say
    /// little.
    /// </summary>
    public const int Fewest = 10;

    private const int Kept = 64;

    /// <summary>
    /// Older flushes are ignored, so that an idle member is not blamed for a disk that was slow long ago.
    /// </summary>
    private const long RecentMilliseconds = 15 * 60_000;

    /// <summary>
    /// Once the newest flushes add up to this time, older ones are ignored. Otherwise a disk that has become very slow
    /// would show only after minutes.
    /// </summary>
    private const double EnoughSeconds = 5;

    private readonly MeterListener listener = new();
    private readonly (long At, double Seconds)[] flushes = new (long, double)[Kept];
    private readonly Lock gate = new();
    private long count;

    /// <summary>Starts listening to the flush metric of the member that has this data directory.</summary>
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

    /// <summary>
    /// Returns the number of recent flushes that count, and their median duration. Both are 0 if there are none.
    /// </summary>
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

    /// <summary>Records the duration of a flush of the Raft log that has just ended.</summary>
    public void Add(double seconds)
    {
        lock (gate)
        {
            flushes[count++ % Kept] = (Environment.TickCount64, seconds);
        }
    }
}
