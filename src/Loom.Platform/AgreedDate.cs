using Microsoft.Extensions.Logging;

namespace Loom.Platform;

/// <summary>
/// The date of the cluster as this process knows it (T6). It is kept as an offset from the monotonic clock, so a step of
/// this machine's date does not move it. Dates and offsets are ticks, and other times are ns. Safe from any thread.
/// </summary>
/// <param name="now">The monotonic clock.</param>
/// <param name="ownDate">This machine's date, in UTC.</param>
internal sealed class AgreedDate(Func<long> now, Func<long> ownDate)
{
    /// <summary>A machine's date that is this near counts as right.</summary>
    public const long Tolerance = TimeSpan.TicksPerSecond;

    private const long None = long.MinValue;

    private long offset = None;
    private bool wasWrong;

    /// <summary>Null: no date is agreed yet.</summary>
    public long? Offset
    {
        get => Volatile.Read(ref offset) is not None and long known ? known : null;
        set => Volatile.Write(ref offset, value ?? None);
    }

    public long OwnOffset => OwnDate - Elapsed;

    public long OwnDate => ownDate();

    /// <summary>For another process. 0: no date is agreed yet.</summary>
    public long Ticks => Offset + Elapsed ?? 0;

    /// <summary>How far this machine's date is ahead of the agreed one. Null: none is agreed yet.</summary>
    public TimeSpan? OwnAhead => Offset is { } known ? TimeSpan.FromTicks(OwnOffset - known) : null;

    private long Elapsed => now() / TimeSpan.NanosecondsPerTick;

    public static long SystemDate() => DateTime.UtcNow.Ticks;

    /// <summary>The machine's own date while that is right, because it has no error of a measurement. Also while none is agreed.</summary>
    public DateTimeOffset Read()
    {
        long own = OwnDate;
        long agreed = Offset + Elapsed ?? own;
        long ticks = Math.Abs(own - agreed) <= Tolerance ? own : agreed;
        return new(Math.Clamp(ticks, 0, DateTime.MaxValue.Ticks), TimeSpan.Zero);
    }

    /// <summary>Takes the agreed date from a server's response. A server that has none says 0.</summary>
    public void Follow(DateSample sample)
    {
        if (sample.Date != 0)
        {
            Offset = OffsetOf(sample, Offset);
        }
    }

    /// <summary>
    /// A slow response allows many offsets. So the one that was known stays while the response allows it, and a pause of
    /// either process moves nothing. Where no offset here fits, the earliest makes nothing due early.
    /// </summary>
    public long OffsetOf(DateSample sample, long? known)
    {
        long least = sample.Date - (sample.ReceivedAt / TimeSpan.NanosecondsPerTick);
        long most = sample.Date - (sample.AskedAt / TimeSpan.NanosecondsPerTick);
        return known is { } held && held >= least && held <= most ? held
            : OwnOffset is var own && own >= least && own <= most ? own
            : least;
    }

    /// <summary>Logs once that this machine's date has gone wrong, and once that it is right again.</summary>
    public void LogChange(ILogger log)
    {
        if (OwnAhead is not { } ahead)
        {
            return;
        }

        // The two limits differ, so a date near one of them does not fill the log.
        if (ahead.Duration().Ticks > 2 * Tolerance && !Interlocked.Exchange(ref wasWrong, true))
        {
            log.LogWarning(
                DateEvents.DateWrong,
                "The date of this machine is {Seconds:0} s {Direction} the date of the cluster. Loom goes by the cluster's date, but certificates are checked by this one. Synchronize the clock of this machine",
                ahead.Duration().TotalSeconds,
                ahead > TimeSpan.Zero ? "ahead of" : "behind"
            );
        }
        else if (ahead.Duration().Ticks <= Tolerance && Interlocked.Exchange(ref wasWrong, false))
        {
            log.LogInformation(DateEvents.DateRight, "The date of this machine agrees with the cluster again");
        }
    }
}

/// <summary>A date in ticks, which another process read between two times of the monotonic clock here.</summary>
internal readonly record struct DateSample(long Date, long AskedAt, long ReceivedAt);
