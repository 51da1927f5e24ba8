namespace Loom.Raft.Model;

/// <summary>The rate of another member's monotonic clock, compared with this member's.</summary>
/// <param name="Faster">0.01: it runs 1 % faster. Negative: it runs slower.</param>
/// <param name="Error">The delays of the link may explain so much of that, in either direction.</param>
internal readonly record struct ClockRate(double Faster, double Error);
