using Loom.Platform;
using Loom.Raft.Model;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Observers;

/// <summary>
/// An observer takes the agreed date from the pongs of its source (T6), and compares the two clocks. Its pings carry the
/// result back, for the doctor. Safe from any thread.
/// <code>
///  Ping  clock i64 │ date ahead, ticks i64 │ faster, ppm i64 │ its error, ppm i64; -1: not measured │ pause, ns i64 │ its age, ns i64
///        and, from the connection, text: the backup that the observer has kept (H3)
/// </code>
/// </summary>
internal sealed class SourceClock(AgreedDate date, Func<long> now, ILogger log)
{
    private const double Million = 1e6;

    private readonly Lock gate = new();
    private readonly ClockComparison clocks = new();

    public long Now => now();

    /// <inheritdoc cref="Pong.LacksData"/>
    public bool SourceLacksData
    {
        get => Volatile.Read(ref field);
        private set => Volatile.Write(ref field, value);
    }

    /// <exception cref="WireException">Not a ping of an observer.</exception>
    public static (long Echo, ObserverClock Clock) DecodePing(ref WireReader reader, string name, long now)
    {
        (long echo, long ahead) = (reader.Int64(), reader.Int64());
        (long faster, long error) = (reader.Int64(), reader.Int64());
        (long pause, long age) = (reader.Int64(), reader.Int64());
        return (
            echo,
            new ObserverClock(
                name,
                TimeSpan.FromTicks(ahead),
                error < 0 ? null : new ClockRate(faster / Million, error / Million),
                pause > 0 ? new ClockPause(pause, now - age) : null
            )
        );
    }

    public void EncodePing(WireWriter writer)
    {
        ClockReading source;
        lock (gate)
        {
            source = clocks.Reading;
        }

        // The reading is of the source's clock, and the doctor speaks of the observer's.
        double ratio = Math.Max(1 + (source.Rate?.Faster ?? 0), 1 / Million);
        writer.Int64(now());
        writer.Int64(date.OwnAhead?.Ticks ?? 0);
        writer.Int64((long)(Million * ((1 / ratio) - 1)));
        writer.Int64(source.Rate is { } rate ? (long)Math.Ceiling(Million * rate.Error / (ratio * ratio)) : -1);
        writer.Int64(-source.Pause?.Lost ?? 0);
        writer.Int64(now() - source.Pause?.SeenAt ?? 0);
    }

    public void Take(Pong pong)
    {
        lock (gate)
        {
            long at = now();
            date.Follow(new DateSample(pong.AgreedDate, pong.Echo, at));
            clocks.Add(pong, at);
        }

        SourceLacksData = pong.LacksData;
        date.LogChange(log);
    }
}
