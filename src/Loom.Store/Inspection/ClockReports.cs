using Loom.Platform;
using Loom.Raft.Model;

namespace Loom.Store.Inspection;

/// <summary>A monotonic clock stood still.</summary>
internal sealed record PauseReport
{
    public double Milliseconds { get; set; }

    public double AgeMilliseconds { get; set; }

    /// <summary>Null: there was no pause, or it was this member's own.</summary>
    public static PauseReport? Of(ClockPause? pause) =>
        pause is { Lost: > 0 } seen
            ? new PauseReport
            {
                Milliseconds = Math.Round(seen.Lost / 1e6),
                AgeMilliseconds = Math.Round((MonotonicClock.Nanoseconds - seen.SeenAt) / 1e6),
            }
            : null;
}

/// <summary>The clocks of an observer, as its source has heard of them.</summary>
internal sealed record ObserverClockReport
{
    /// <summary>Of each kind of fault, a member reports the observers that are furthest off.</summary>
    private const int MostOfKind = 10;

    public string Name { get; set; } = "";

    /// <summary>How far its date is ahead of the cluster's.</summary>
    public double AheadMilliseconds { get; set; }

    /// <summary>How much faster its monotonic clock runs than its source's. 0 while that is not measured.</summary>
    public double FasterPercent { get; set; }

    /// <summary>What the round trip may explain of that.</summary>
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
