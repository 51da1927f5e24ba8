using Loom.Platform;
using Loom.Raft.Model;

namespace Loom.Store.Inspection;

/// <summary>
/// Describes a time in which a monotonic clock stood still: how long it was, and how long ago it was seen.
/// </summary>
internal sealed record PauseReport
{
    public double Milliseconds { get; set; }

    public double AgeMilliseconds { get; set; }

    /// <summary>
    /// Returns the report for a time in which the monotonic clock of another replica stood still. It returns null if
    /// there was no such pause, or if the pause was this member's own.
    /// </summary>
    public static PauseReport? Of(ClockPause? pause) =>
        pause is { Lost: > 0 } seen
            ? new PauseReport
            {
                Milliseconds = Math.Round(seen.Lost / 1e6),
                AgeMilliseconds = Math.Round((MonotonicClock.Nanoseconds - seen.SeenAt) / 1e6),
            }
            : null;
}

/// <summary>Describes how far an observer's clocks are off, as measured by the member that feeds it.</summary>
internal sealed record ObserverClockReport
{
    /// <summary>
    /// For each kind of clock fault, a member reports at most this many observers, those that are furthest off.
    /// </summary>
    private const int MostOfKind = 10;

    public string Name { get; set; } = "";

    /// <summary>
    /// How far the wall clock of the observer (a replica that is not a member) is ahead of the date and time on which
    /// the cluster has agreed.
    /// </summary>
    public double AheadMilliseconds { get; set; }

    /// <summary>
    /// How much faster the observer's monotonic clock runs than its source's. It is 0 until that is measured.
    /// </summary>
    public double FasterPercent { get; set; }

    /// <summary>The margin of error of <see cref="FasterPercent"/>, which comes from the round-trip time.</summary>
    public double FasterErrorPercent { get; set; }

    public PauseReport? Pause { get; set; }

    public static ObserverClockReport[] Of(IReadOnlyList<ObserverClock> clocks)
    {
        ObserverClockReport[] all = [.. clocks.Select(Of)];
        return
        [
            .. all.OrderByDescending(one => Math.Abs(one.AheadMilliseconds))
                .Take(MostOfKind)
                .Union(
                    all.OrderByDescending(one => Math.Abs(one.FasterPercent) - one.FasterErrorPercent).Take(MostOfKind)
                )
                .Union(all.OrderBy(one => one.Pause?.AgeMilliseconds ?? double.MaxValue).Take(MostOfKind)),
        ];
    }

    private static ObserverClockReport Of(ObserverClock clock) =>
        new()
        {
            Name = clock.Name,
            AheadMilliseconds = Math.Round(clock.DateAhead.TotalMilliseconds),
            FasterPercent = Math.Round(100 * (clock.Rate?.Faster ?? 0), 3),
            FasterErrorPercent = Math.Round(100 * (clock.Rate?.Error ?? 0), 3),
            Pause = PauseReport.Of(clock.Pause),
        };
}
