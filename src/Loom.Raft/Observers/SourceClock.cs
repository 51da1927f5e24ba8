using Loom.Platform;
using Loom.Raft.Model;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Observers;

/// <summary>
/// Keeps an observer's time in step with its source. It takes the agreed date from the source's pongs (rule T6), and
/// compares the two monotonic clocks. The observer's pings carry the result back, for <c>loom doctor</c>. It is
/// thread-safe.
/// <code>
///  Ping  clock i64 │ date ahead, ticks i64 │ faster, ppm i64 │ its error, ppm i64; -1: not measured │
///        pause, ns i64 │ its age, ns i64
///        then, added by the connection: erased revision i64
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

    /// <summary>
    /// Reads the clock fields of an observer's ping. Returns the time that the pong must echo, and the observer's
    /// report on its clocks.
    /// </summary>
    /// <exception cref="WireException">The bytes are not the ping of an observer.</exception>
    public static (long Echo, ObserverClock Clock) DecodePing(ref WireReader reader, string name, long now)
    {
        long echo = reader.Int64();
        long ahead = reader.Int64();
        long faster = reader.Int64();
        long error = reader.Int64();
        long pause = reader.Int64();
        long age = reader.Int64();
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

        // The reading describes the source's clock, but the doctor reports on the observer's. So invert it.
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
