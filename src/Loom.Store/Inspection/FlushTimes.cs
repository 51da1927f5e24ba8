using System.Diagnostics.Metrics;
using Loom.Raft.Diagnostics;

namespace Loom.Store.Inspection;

/// <summary>
/// Keeps how long the last flushes of one member's log took. The doctor checks these real flushes, so it never writes to
/// a disk that may be in trouble.
/// </summary>
internal sealed class FlushTimes : IDisposable
{
    private const int Kept = 64;

    /// <summary>An idle member must not be blamed for a slow disk of long ago.</summary>
    private const long RecentMilliseconds = 15 * 60_000;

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

    /// <summary>How many flushes are recent, and their median; 0 without any.</summary>
    public (int Count, double Milliseconds) Recent()
    {
        long since = Environment.TickCount64 - RecentMilliseconds;
        double[] recent;
        lock (gate)
        {
            recent = [.. flushes.Take((int)Math.Min(count, Kept)).Where(f => f.At >= since).Select(f => f.Seconds)];
        }

        Array.Sort(recent);
        return (recent.Length, recent.Length == 0 ? 0 : Math.Round(recent[recent.Length / 2] * 1000, 3));
    }

    public void Dispose() => listener.Dispose();

    private void Add(double seconds)
    {
        lock (gate)
        {
            flushes[count++ % Kept] = (Environment.TickCount64, seconds);
        }
    }
}
