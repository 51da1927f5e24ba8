using Loom.AspNetCore.Admin;

namespace Loom.AspNetCore.Doctor;

/// <summary>Finds a cluster that is still paused after a restore, and lists that name another cluster.</summary>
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

    /// <summary>Finds endpoints of several clusters, and a restored copy that responds in place of its original.</summary>
    public static IEnumerable<Finding> OfEndpoints(Observations seen)
    {
        IReadOnlyList<EndpointReport> endpoints = seen.Endpoints;
        EndpointReport[][] clusters =
        [
            .. endpoints
                .Where(endpoint => endpoint.ClusterId is not null)
                .GroupBy(endpoint => endpoint.ClusterId)
                .Select(same => same.ToArray()),
        ];
        if (clusters.Length > 1)
        {
            yield return Checks.EndpointsDiffer.Critical(string.Join(' ', clusters.Select(Describe)));
        }

        // Like a client (rule H5), the doctor takes a copy for the cluster that is meant only if it has most endpoints.
        // Those of its members that are down count too.
        int itsOwn = endpoints.Count(one => one.ClusterId is not null || IsOfMember(one, seen.Cluster));
        if (clusters is [[{ CopyOf: not null }, ..] copy] && 2 * itsOwn <= endpoints.Count)
        {
            yield return Checks.EndpointsDiffer.Critical($"{Describe(copy)} No other cluster responds.");
        }
    }

    // The user may have given the address without its scheme.
    private static bool IsOfMember(EndpointReport endpoint, ClusterReport? cluster) =>
        cluster is not null
        && cluster
            .Members.SelectMany(member => member.ClientUrls)
            .Any(url => url == endpoint.Address || url.EndsWith("://" + endpoint.Address, StringComparison.Ordinal));

    private static string Describe(EndpointReport[] cluster)
    {
        string copy = cluster[0].CopyOf is { } original ? $", a restored copy of {original}," : "";
        return $"Cluster {cluster[0].ClusterId}{copy} responds at {Words.List(cluster.Select(one => one.Address))}.";
    }
}
