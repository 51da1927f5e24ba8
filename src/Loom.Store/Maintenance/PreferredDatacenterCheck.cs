using Loom.Raft;

namespace Loom.Store.Maintenance;

/// <summary>
/// Finds preferred datacenters in which the cluster has no member. Without this check, a mistyped name would silently
/// have no effect.
/// </summary>
internal static class PreferredDatacenterCheck
{
    /// <summary>
    /// Returns a line for the log that names the unknown datacenters, or null if all of them have a member.
    /// </summary>
    public static string? Unknown(LoomOptions options, Configuration cluster)
    {
        string[] places = [.. cluster.Members.Select(member => member.Datacenter).Distinct(StringComparer.Ordinal)];
        string[] unknown = [.. options.PreferredDatacenters.Except(places, StringComparer.Ordinal)];

        // A joining member replays the log from its start, so a configuration that lacks it may be an old one.
        return unknown.Length == 0 || cluster.Members.All(member => member.Name != options.Name)
            ? null
            : $"The leader is to stand in {string.Join(", ", unknown)} (loom config get preferred-datacenters), and no member is there. The members are in {string.Join(", ", places.Order(StringComparer.Ordinal))}. Add the missing members, or correct the name if it is mistyped.";
    }
}
