using Loom.Core.Model;

namespace Loom.Store.Rules;

/// <summary>The limits of a step that takes very many keys, and reads their records in the order of the disk (rule X9).</summary>
/// <remarks>
/// In the order of random keys, each record costs a system call and several cache misses. But a sweep can end only at the end
/// of its keys, so it must know beforehand how many it may take. Each step estimates that for the next one.
/// </remarks>
/// <param name="Keys">The max number of records. The gain needs about a tenth of the map.</param>
/// <param name="ResultBytes">The max memory of the results.</param>
internal sealed record Sweep(int Keys, long ResultBytes)
{
    /// <summary>The max work, which takes about half a second.</summary>
    public const long Work = 1 << 30;

    private static readonly Sweep Usual = new(Keys: 1 << 19, ResultBytes: 8 << 20);

    /// <summary>For tests: replaces the limits, so that a small map takes many sweeps.</summary>
    internal static AsyncLocal<Sweep?> LargestInTests { get; } = new();

    /// <summary>Returns the largest sweep for a step. Its results fit into the response that the step's caller has memory for.</summary>
    public static Sweep LargestFor(RangeQuery step)
    {
        Sweep largest = LargestInTests.Value ?? Usual;
        return step.MaxBytes > 0 && step.MaxBytes < largest.ResultBytes
            ? largest with
            {
                ResultBytes = step.MaxBytes,
            }
            : largest;
    }

    /// <summary>Returns whether a step may sweep. One that skips or ends in ties must meet its records in their order.</summary>
    public static bool Suits(RangeQuery step) =>
        step
            is {
                Source: RangeSource.Keys,
                Scan: { Ranges.Length: 1, EndsInTies: false }
                    and ({ SortedKeys: 0 } or { Skip: 0, Before: null })
                    and var request
            }
        && !request.NeedsOnlyKeys();

    /// <summary>
    /// Returns the size below which a sweep gains nothing. Without an order even a short one may return more than a step, and
    /// so find that the results no longer grow, as when it has met all groups.
    /// </summary>
    public static int FewKeys(ScanRequest request) => ScanStep.MaxRecords / (request.SortedKeys > 0 ? 1 : 8);

    /// <summary>Returns how many records the next sweep should take if they are like those of a step, or 0 for no sweep.</summary>
    public static int KeysAfter(RangeQuery query, StepCounts step)
    {
        ScanRequest request = query.Scan!;
        Sweep largest = LargestFor(query);
        double spareBytes = (0.75 * largest.ResultBytes) - step.ResultBytes;
        double steps = Math.Min(1 + (spareBytes / Math.Max(1, step.Growth)), Work / (2.0 * Math.Max(1, step.Work)));
        if (request.SortedKeys > 0)
        {
            // Rows that must be sorted again are worth it only if a sweep covers much of a large map.
            if (steps * step.Records < Math.Min(8 * FewKeys(request), largest.Keys / 2))
            {
                return 0;
            }

            // A sorted scan stops when it has its rows, and a sweep should not go far beyond that.
            steps = Math.Min(steps, (request.Limit - step.Rows) / Math.Max(step.Rows, 0.25));
        }

        int keys = (int)Math.Clamp(steps * step.Records, 0, largest.Keys);
        return keys > FewKeys(request) ? keys : 0;
    }
}

/// <summary>What a step has done so far.</summary>
/// <param name="Records">The number of records that it has read.</param>
/// <param name="Rows">The number of rows that it holds.</param>
/// <param name="ResultBytes">The memory of its results.</param>
/// <param name="Growth">How much that would grow with as many records again.</param>
/// <param name="Work">The work that it was charged.</param>
internal readonly record struct StepCounts(long Records, long Rows, long ResultBytes, long Growth, long Work);
