using Microsoft.Extensions.Logging;

namespace Loom.Platform;

/// <summary>
/// The date on which the cluster has agreed, as this process knows it. Jobs and schedules use it in place of the
/// machine's own date, so that one machine with a wrong date cannot run them at the wrong time (rule T6).
/// </summary>
/// <remarks>
/// The date is kept as an offset from the monotonic clock, so a jump of this machine's date does not move it. Dates and
/// offsets are in ticks, and all other times in nanoseconds. The class is thread-safe.
/// </remarks>
/// <param name="now">Returns the monotonic clock.</param>
/// <param name="ownDate">Returns this machine's date, in UTC.</param>
internal sealed class AgreedDate(Func<long> now, Func<long> ownDate)
{
    /// <summary>How far a machine's date may differ from the agreed date and still count as right, in ticks.</summary>
    public const long Tolerance = TimeSpan.TicksPerSecond;

    private const long None = long.MinValue;

    private long offset = None;
    private bool wasWrong;

    /// <summary>The agreed date minus the monotonic clock, in ticks, or null if no date is agreed yet.</summary>
    public long? Offset
    {
        get => Volatile.Read(ref offset) is not None and long known ? known : null;
        set => Volatile.Write(ref offset, value ?? None);
    }

    public long OwnOffset => OwnDate - Elapsed;

    public long OwnDate => ownDate();

    /// <summary>The agreed date in ticks, as it is sent to another process. It is 0 if no date is agreed yet.</summary>
    public long Ticks => Offset + Elapsed ?? 0;

    /// <summary>How far this machine's date is ahead of the agreed date, or null if none is agreed yet.</summary>
    public TimeSpan? OwnAhead => Offset is { } known ? TimeSpan.FromTicks(OwnOffset - known) : null;

    private long Elapsed => now() / TimeSpan.NanosecondsPerTick;

    public static long SystemDate() => DateTime.UtcNow.Ticks;

    /// <summary>
    /// Returns the current date. That is the machine's own date while it is within <see cref="Tolerance"/> of the
    /// agreed one, because it has no measuring error, and also while no date is agreed. Otherwise it is the agreed
    /// date.
    /// </summary>
    public DateTimeOffset Read()
    {
        long own = OwnDate;
        long agreed = Offset + Elapsed ?? own;
        long ticks = Math.Abs(own - agreed) <= Tolerance ? own : agreed;
        return new(Math.Clamp(ticks, 0, DateTime.MaxValue.Ticks), TimeSpan.Zero);
    }

    /// <summary>
    /// Adopts the agreed date from a server's response. A date of 0 means that the server has none, and is ignored.
    /// </summary>
    public void Follow(DateSample sample)
    {
        if (sample.Date != 0)
        {
            Offset = OffsetOf(sample, Offset);
        }
    }

    /// <summary>Returns the offset between the date in a sample and the local monotonic clock.</summary>
    /// <remarks>
    /// The other process read its date at some time between the request and the response, so a slow response fits a
    /// wide range of offsets. The <paramref name="known"/> offset is kept if it lies in that range, so that a pause of
    /// either process changes nothing. The next choice is the offset of this machine's own date. If neither fits, the
    /// earliest offset is used, because it makes nothing due too early.
    /// </remarks>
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

/// <summary>
/// A date in ticks, which another process read at some moment between <c>AskedAt</c> and <c>ReceivedAt</c>. Those two
/// are nanoseconds of the local monotonic clock.
/// </summary>
internal readonly record struct DateSample(long Date, long AskedAt, long ReceivedAt);
