using Loom.Raft;

namespace Loom.Store.Maintenance;

/// <summary>
/// Finds datacenters that the leader should stand in and that the cluster does not have: a name that is mistyped would
/// have no effect, in silence.
/// </summary>
internal static class PreferredDatacenterCheck
{
    /// <summary>One line for the log; null: all are there.</summary>
    public static string? Unknown(LoomOptions options, Configuration cluster)
    {
        string[] places = [.. cluster.Members.Select(member => member.Datacenter).Distinct(StringComparer.Ordinal)];
        string[] unknown = [.. options.PreferredDatacenters.Except(places, StringComparer.Ordinal)];

        // A member that joins reads the log from its beginning: the cluster that it knows is one of long ago.
        return unknown.Length == 0 || cluster.Members.All(member => member.Name != options.Name)
            ? null
            : $"The leader is to stand in {string.Join(", ", unknown)} (loom config get preferred-datacenters), and no member is there. The members are in {string.Join(", ", places.Order(StringComparer.Ordinal))}.";
    }
}
