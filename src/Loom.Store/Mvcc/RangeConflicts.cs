using Loom.Core.Model;

namespace Loom.Store.Mvcc;

/// <summary>
/// Compares what one request writes with what another reads, and charges a meter for it (rule S12). Callers choose both
/// sides, so the number of comparisons is the product of two numbers that only the size of a request limits.
/// </summary>
internal static class RangeConflicts
{
    /// <summary>Returns whether a write to one range may change a key in another, be it only an index entry.</summary>
    /// <exception cref="WorkExceededException">The meter has no budget left for this comparison.</exception>
    public static bool MayChange(KeyRange written, KeyRange read, WorkMeter meter)
    {
        long bytes = WorkMeter.KeyBytes + LengthOf(written) + LengthOf(read);
        meter.Charge(bytes);
        return written.Overlaps(read) || MapKeys.MayDerive(written, read);
    }

    private static int LengthOf(KeyRange range) => range.Start.Length + range.End.Length;
}
