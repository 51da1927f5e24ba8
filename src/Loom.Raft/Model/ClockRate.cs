namespace Loom.Raft.Model;

/// <summary>The rate of another process's monotonic clock, compared with the one here.</summary>
/// <param name="Faster">0.01: it runs 1 % faster. Negative: it runs slower.</param>
/// <param name="Error">The delays of the link may explain so much of that, in either direction.</param>
internal readonly record struct ClockRate(double Faster, double Error)
{
    /// <summary>ρ, the rated error of a clock's rate. Leases hold within it (T5, G2).</summary>
    public const int MarginPercent = 10;

    public const double Margin = MarginPercent / 100.0;

    public bool IsSurelyWithinMargin => Math.Abs(Faster) + Error <= Margin;

    public bool IsSurelyOutsideMargin => Math.Abs(Faster) - Error > Margin;
}
