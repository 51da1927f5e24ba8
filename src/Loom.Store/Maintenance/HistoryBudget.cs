namespace Loom.Store.Maintenance;

/// <summary>
/// Computes how much of the oldest history must be dropped, so that neither the quota nor the memory runs out
/// (rule S10). History is dropped in small steps. So a busy store keeps about as much as fits, and does not lose a
/// whole day at once.
/// </summary>
/// <param name="QuotaBytes">The quota, or 0 if there is none.</param>
/// <param name="UsedBytes">The size of the live data and the history together.</param>
/// <param name="HistoryBytes">The size of the history alone.</param>
internal readonly record struct HistoryBudget(long QuotaBytes, long UsedBytes, long HistoryBytes)
{
    /// <summary>
    /// The share of the quota beyond the live data that history may take. The rest is for the writes that arrive
    /// between two checks.
    /// </summary>
    private const double ShareOfFreeQuota = 0.75;

    /// <summary>
    /// The share by which a compaction that makes room drops more old versions than it must, so that the next one does
    /// not follow at once.
    /// </summary>
    private const double StepShare = 0.1;

    /// <summary>
    /// The smallest share of the quota that is worth a compaction, because each compaction makes paged reads start
    /// again.
    /// </summary>
    private const double LeastShareOfQuota = 0.01;

    /// <summary>
    /// How many bytes of old versions must be dropped because they take more than their share of the quota, with a
    /// margin so that the next compaction does not follow at once. It is 0 if they are within their share.
    /// </summary>
    public long ExcessBytes => IsExceeded ? Worthwhile(HistoryBytes - AllowedBytes) : 0;

    /// <summary>Whether the old versions take more than their share of the quota.</summary>
    public bool IsExceeded => QuotaBytes > 0 && HistoryBytes > AllowedBytes;

    private long AllowedBytes => (long)(ShareOfFreeQuota * Math.Max(0, QuotaBytes - (UsedBytes - HistoryBytes)));

    /// <summary>
    /// Returns how many old versions must be dropped so that the index has at most <paramref name="maxVersions"/>, with
    /// a margin so that the next compaction does not follow at once. It returns 0 if none must.
    /// </summary>
    public static long ExcessVersions(long versions, long historyVersions, long maxVersions)
    {
        long step = (long)(StepShare * maxVersions);
        bool isWorthwhile = historyVersions >= LeastShareOfQuota * maxVersions;
        return versions > maxVersions && isWorthwhile ? Math.Min(historyVersions, versions - maxVersions + step) : 0;
    }

    /// <summary>
    /// Returns how many bytes of history must be dropped so that a write fits. It returns 0 if the write fits already,
    /// or would not fit even without any history.
    /// </summary>
    public long BytesToFit(long writeBytes)
    {
        long lacking = UsedBytes + writeBytes - QuotaBytes + 1;
        return QuotaBytes > 0 && lacking > 0 && lacking <= HistoryBytes ? Worthwhile(lacking) : 0;
    }

    private long Worthwhile(long bytes)
    {
        long least = (long)(LeastShareOfQuota * QuotaBytes);
        long step = Math.Max(least, (long)(StepShare * HistoryBytes));
        return HistoryBytes < least ? 0 : Math.Min(HistoryBytes, bytes + step);
    }
}
