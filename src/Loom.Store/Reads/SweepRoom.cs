using Loom.Core.Runtime;
using Loom.Store.Rules;

namespace Loom.Store.Reads;

/// <summary>Decides how large a <see cref="Sweep"/> this process can afford now.</summary>
internal static class SweepRoom
{
    /// <summary>Takes the memory for the sweep that a step asks for, or for a smaller one.</summary>
    /// <returns>The limits of the sweep, or null if the step must read in the order of its keys.</returns>
    public static Sweep? Take(RangeQuery step, MemoryShare share)
    {
        Sweep largest = Sweep.LargestFor(step);

        // Under a crowd of long reads, a sweep would take longer than a client waits for a response.
        int wanted = (int)Math.Min(step.Scan!.From.SweptKeys, largest.Keys * LongReads.FairPart);
        for (int keys = Sweep.Suits(step) ? wanted : 0; keys > Sweep.FewKeys(step.Scan); keys /= 2)
        {
            if (share.TryCover(largest.ResultBytes + ((long)ScanEntries.BytesInDiskOrder * keys), MemoryClaim.Spare))
            {
                return largest with { Keys = keys };
            }
        }

        return null;
    }
}
