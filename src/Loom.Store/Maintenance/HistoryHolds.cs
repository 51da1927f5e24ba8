using Loom.Store.Subscriptions;

namespace Loom.Store.Maintenance;

/// <summary>
/// Holds automatic compaction back for subscriptions that still need the history. Each says for how long. A compaction
/// that a caller asks for, or that makes room under the quota (<see cref="QuotaHistory"/>), waits for none.
/// </summary>
internal static class HistoryHolds
{
    /// <summary>
    /// From this share of the quota on, no history is held. It lies below four fifths, where queues refuse new work, so that
    /// a subscription that has stopped never makes a write fail.
    /// </summary>
    private const double MaxQuotaShare = 0.75;

    /// <summary>The revision at which to compact, if the settings ask for <paramref name="wanted"/>.</summary>
    public static long Limit(long wanted, IEnumerable<SubscriptionReport> subscriptions, long usedBytes, long quotaBytes) =>
        quotaBytes > 0 && usedBytes >= MaxQuotaShare * quotaBytes
            ? wanted
            : subscriptions.Where(one => one.HoldsHistory).Select(one => one.Revision).Append(wanted).Min();
}
