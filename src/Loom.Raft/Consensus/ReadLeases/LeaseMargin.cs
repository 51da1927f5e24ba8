using Loom.Raft.Model;

namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>
/// Adds a safety margin to a duration that two members measure on different clocks. One clock may be fast by its rated
/// error, while the other is slow by as much (rule G2).
/// </summary>
internal static class LeaseMargin
{
    private static int Percent => 100 - (2 * ClockRate.MarginPercent);

    /// <summary>Returns a shorter duration, which ends on any clock before the given one ends on any other.</summary>
    public static long Shorten(long duration) => duration * Percent / 100;

    /// <summary>
    /// Returns a longer duration, which ends on any clock after the given one has ended on any other.
    /// </summary>
    public static long Lengthen(long duration) => duration * 100 / Percent;
}
