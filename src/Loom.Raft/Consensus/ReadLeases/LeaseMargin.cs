using Loom.Raft.Model;

namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>Durations that two members measure on different clocks. One clock may be fast by its rated error, and one slow (G2).</summary>
internal static class LeaseMargin
{
    private static int Percent => 100 - (2 * ClockRate.MarginPercent);

    /// <summary>The result has passed on any clock before the duration has passed on any other.</summary>
    public static long Shorten(long duration) => duration * Percent / 100;

    /// <summary>The duration has passed on any clock before the result has passed on any other.</summary>
    public static long Lengthen(long duration) => duration * 100 / Percent;
}
