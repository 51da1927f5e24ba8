namespace Loom.Store.Maintenance;

/// <summary>
/// Decides how much of the oldest history must go, so that neither the quota nor the memory runs out (S10). History gives
/// way in small steps. So a busy store keeps about as much as fits, and no day vanishes at once.
/// </summary>
/// <param name="QuotaBytes">0 if there is no quota.</param>
/// <param name="UsedBytes">The live data and the history.</param>
/// <param name="HistoryBytes">The history alone.</param>
internal readonly record struct HistoryBudget(long QuotaBytes, long UsedBytes, long HistoryBytes)
{
    /// <summary>History may take this share of what the live data leaves. The rest is for the writes between two looks.</summary>
    private const double ShareOfFreeQuota = 0.75;

    /// <summary>A step drops this share more than it must, so that the next one does not follow at once.</summary>
    private const double StepShare = 0.1;

    /// <summary>Each compaction makes the readers of pages begin again. A smaller share of the quota is not worth that.</summary>
    private const double LeastShareOfQuota = 0.01;

    /// <summary>The bytes by which the history has outgrown its share, with a step's margin. It is 0 if it has not.</summary>
    public long ExcessBytes =>
        QuotaBytes > 0 && HistoryBytes > AllowedBytes ? Worthwhile(HistoryBytes - AllowedBytes) : 0;

    private long AllowedBytes => (long)(ShareOfFreeQuota * Math.Max(0, QuotaBytes - (UsedBytes - HistoryBytes)));

    /// <summary>The versions of the history that must go so that the index stays within a number of them. It is 0 if none must.</summary>
    public static long ExcessVersions(long versions, long historyVersions, long maxVersions)
    {
        long step = (long)(StepShare * maxVersions);
        bool isWorthwhile = historyVersions >= LeastShareOfQuota * maxVersions;
        return versions > maxVersions && isWorthwhile ? Math.Min(historyVersions, versions - maxVersions + step) : 0;
    }

    /// <summary>The bytes to drop so that a write fits. It is 0 if the write fits already, or would not fit without any history.</summary>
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
