using Loom.AspNetCore.Admin;

namespace Loom.AspNetCore.Doctor;

/// <summary>
/// Turns the doctor's observations into findings, by running all its rules. It is a pure function, and so is each rule.
/// </summary>
internal static class Diagnosis
{
    /// <summary>Returns all findings, the most severe first.</summary>
    public static IReadOnlyList<Finding> Of(Observations seen) =>
        Sorted([
            .. OfEndpoints(seen),
            .. IdentityRules.OfEndpoints(seen),
            .. seen.Cluster is { } cluster ? OfCluster(cluster) : [],
        ]);

    /// <summary>
    /// Returns the findings about the health of members, links and space, the most severe first. The status and the
    /// dashboard show these. The doctor adds those about how the cluster is set up and used.
    /// </summary>
    /// <param name="cluster">The members and their reports.</param>
    /// <param name="hasWork">Whether the store is known to have a queue or a subscription, which only root may see.</param>
    public static IReadOnlyList<Finding> OfHealth(ClusterView cluster, bool hasWork = false) =>
        Sorted([
            .. MemberRules.Of(cluster),
            .. LinkRules.Of(cluster),
            .. SpaceRules.Of(cluster),
            .. IdentityRules.Of(cluster, hasWork),
        ]);

    private static IReadOnlyList<Finding> Sorted(IEnumerable<Finding> findings) =>
        [
            .. findings
                .OrderByDescending(finding => finding.Severity)
                .ThenBy(finding => finding.Check.Code, StringComparer.Ordinal)
                .ThenBy(finding => string.Join(',', finding.Members), StringComparer.Ordinal),
        ];

    private static IEnumerable<Finding> OfCluster(ClusterReport facts)
    {
        ClusterView cluster = new(facts);
        return
        [
            .. OfHealth(cluster, hasWork: facts.Queues.Count + facts.Subscriptions.Count > 0),
            .. PlacementRules.Of(cluster),
            .. ClockRules.Of(cluster),
            .. ReadLeaseRules.Of(cluster),
            .. SamenessRules.Of(cluster),
            .. IndexRules.Of(facts),
            .. facts.Updates.Select(UpdateRules.Of),
            .. facts.Orphans.Select(TableRules.Of),
            .. cluster.Examined.SelectMany(LimitRules.Of),
            .. LimitRules.OfHistory(cluster),
            .. cluster.Examined.SelectMany(SecurityRules.Of),
            .. facts.Queues.SelectMany(QueueRules.Of),
            .. IdentityRules.IsPaused(cluster) ? [] : facts.Subscriptions.SelectMany(SubscriptionRules.Of),
        ];
    }

    private static IEnumerable<Finding> OfEndpoints(Observations seen)
    {
        bool isBlind = seen.Cluster is null;
        foreach (EndpointReport endpoint in seen.Endpoints)
        {
            string said = Words.Sentence(endpoint.Problem);
            if (endpoint.State == EndpointState.Down)
            {
                yield return Checks.EndpointDown.CriticalIf(isBlind, said);
            }
            else if (endpoint.IsStranded)
            {
                yield return Checks.ObserverStranded.CriticalIf(
                    isBlind,
                    $"The observer at {endpoint.Address} says: {said}"
                );
            }
            else if (endpoint.State == EndpointState.HasNoData)
            {
                yield return Checks.NotReady.CriticalIf(
                    isBlind,
                    $"The member at {endpoint.Address} has no data yet{(said.Length > 0 ? ": " + said : ".")}"
                );
            }
            else if (endpoint.State == EndpointState.CannotLogIn && isBlind)
            {
                yield return Checks.NoQuorum.Critical(
                    $"The member at {endpoint.Address} has no quorum, and cannot check a password yet. A client certificate of root needs no login."
                );
            }
        }
    }
}
