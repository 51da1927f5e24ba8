using Loom.AspNetCore.Admin;
using Loom.Raft;
using Loom.Raft.Topology;

namespace Loom.AspNetCore.Doctor;

/// <summary>
/// Finds layouts that would not survive the loss of one voter or one datacenter even if all members were well, and
/// preferred datacenters that have no member.
/// </summary>
internal static class PlacementRules
{
    public static IEnumerable<Finding> Of(ClusterView cluster)
    {
        string[] places = [.. cluster.Members.Select(member => member.Datacenter).Distinct(StringComparer.Ordinal)];
        return [.. Losses(cluster, places), .. LostWrites(cluster, places), .. Preferred(cluster, places)];
    }

    private static IEnumerable<Finding> Losses(ClusterView cluster, string[] places)
    {
        if (FurtherLosses.OfVoters(cluster.Configuration, [], []) == 0)
        {
            string seen = FurtherLosses.Sentence(cluster.Configuration, [], noQuorum: false, []);
            yield return cluster.Members.Count == 1
                ? Checks.TooFewVoters.Note(seen)
                : Checks.TooFewVoters.Warning(seen);
            yield break;
        }

        foreach (string place in places)
        {
            ExaminedMember[] there = [.. cluster.Members.Where(member => member.Datacenter == place)];
            if (!FurtherLosses.CanCommit(cluster.Configuration, ClusterView.Ids(there)))
            {
                string[] voters = [.. there.Where(ClusterView.IsVoter).Select(member => member.Name)];
                string seen =
                    $"Datacenter {place} has {voters.Length} of the {cluster.Members.Count(ClusterView.IsVoter)} voters. Its loss stops all writes.";
                yield return places.Length == 1
                    ? Checks.DatacenterFatal.Note(seen, voters)
                    : Checks.DatacenterFatal.Warning(seen, voters);
            }
        }
    }

    /// <summary>Finds the datacenter that acknowledges writes alone, although another one has members.</summary>
    private static IEnumerable<Finding> LostWrites(ClusterView cluster, string[] places)
    {
        // A member that names no datacenter is in one of its own name.
        bool namesDatacenters = cluster.Members.Any(member => member.Datacenter != member.Name);
        if (places.Length > 1 && namesDatacenters && QuorumSpread.SoleDatacenter(cluster.Configuration) is { } place)
        {
            yield return Checks.WritesInOneDatacenter.Warning(
                $"The voters of datacenter {place} acknowledge writes alone. Its loss would lose the writes that have not reached another datacenter.",
                [
                    .. cluster
                        .Members.Where(one => one.Datacenter == place && ClusterView.IsVoter(one))
                        .Select(one => one.Name),
                ]
            );
        }
    }

    private static IEnumerable<Finding> Preferred(ClusterView cluster, string[] places) =>
        from one in cluster.Examined
        from preferred in one.Root.PreferredDatacenters.Except(places, StringComparer.Ordinal)
        group one.Name by preferred into unknown
        select Checks.DatacenterUnknown.Warning(
            $"The leader should stand in {unknown.Key}. The members are in {Words.List(places)}.",
            [.. unknown]
        );
}
