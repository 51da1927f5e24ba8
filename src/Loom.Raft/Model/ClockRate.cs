namespace Loom.Raft.Model;

/// <summary>The measured rate of another process's monotonic clock, relative to the clock of this process.</summary>
/// <param name="Faster">The fraction by which the other clock runs faster: 0.01 means 1 %. It is negative if that clock
/// runs slower.</param>
/// <param name="Error">The uncertainty of <paramref name="Faster"/> in either direction, which comes from the delays of
/// the network.</param>
internal readonly record struct ClockRate(double Faster, double Error)
{
    /// <summary>
    /// The largest error of a clock's rate, in percent, under which leases are still safe. The protocol calls it ρ
    /// (rules T5 and G2).
    /// </summary>
    public const int MarginPercent = 10;

    public const double Margin = MarginPercent / 100.0;

    public bool IsSurelyWithinMargin => Math.Abs(Faster) + Error <= Margin;

    public bool IsSurelyOutsideMargin => Math.Abs(Faster) - Error > Margin;
}
