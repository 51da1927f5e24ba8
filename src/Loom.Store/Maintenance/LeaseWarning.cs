using Loom.Core.Diagnostics;
using Loom.Store.State;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>
/// Logs a warning once an hour while the leases are near their limit, and at once when they reach it.
/// </summary>
internal sealed class LeaseWarning(ILogger log)
{
    private const long AgainMilliseconds = 60 * 60_000;

    private long nearAt = long.MinValue;
    private long reachedAt = long.MinValue;

    /// <summary>
    /// Logs a warning if the number of leases is near its limit, unless that warning was logged within the last hour.
    /// </summary>
    /// <param name="now">The monotonic time, in milliseconds.</param>
    /// <param name="state">The replica's current state.</param>
    public void Tick(long now, StateGeneration state)
    {
        double share = state.LeaseShare;
        ref long dueAt = ref share >= 1 ? ref reachedAt : ref nearAt;
        if (share < LeaseTable.WarningShare || now < dueAt)
        {
            return;
        }

        dueAt = now + AgainMilliseconds;
        log.LogWarning(
            StoreEvents.LeasesNearLimit,
            "The cluster has {Leases} leases, and {Percent:0} % of their limit is used. From 100 % on, puts with a time to live are refused. Locks and workers have a reserve. See: loom explain leases-near-limit",
            state.Leases,
            Math.Floor(100 * share)
        );
    }
}
