namespace Loom.AspNetCore.Doctor;

/// <summary>Finds a cluster that is still paused after a restore, and members whose list names another cluster.</summary>
internal static class IdentityRules
{
    public static bool IsPaused(ClusterView cluster) =>
        cluster.Reporting.MaxBy(one => one.Facts.AppliedIndex)?.Facts.IsPausedAfterRestore == true;

    /// <param name="cluster">The members that were examined.</param>
    /// <param name="hasWork">Whether the store has a queue or a subscription. If not, a pause holds nothing up.</param>
    public static IEnumerable<Finding> Of(ClusterView cluster, bool hasWork)
    {
        if (IsPaused(cluster))
        {
            const string Seen =
                "Queues, schedules and subscriptions are paused after a restore, until you run: loom resume.";
            yield return hasWork ? Checks.PausedAfterRestore.Warning(Seen) : Checks.PausedAfterRestore.Note(Seen);
        }

        foreach (Examined one in cluster.Reporting)
        {
            if (one.Facts.OtherCluster is { } seen)
            {
                yield return Checks.ListedInOtherCluster.Critical(seen, one.Name);
            }
        }
    }
}
