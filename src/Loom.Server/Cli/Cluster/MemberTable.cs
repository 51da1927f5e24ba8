using System.Globalization;
using Loom.Server.Cli.Shell;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Cluster;

/// <summary>Writes members in each form of output.</summary>
internal static class MemberTable
{
    public static void Write(DataWriter data, IReadOnlyList<ClusterMember> members) =>
        data.Records(
            members,
            member => new MemberOutput(
                Id(member),
                member.Name,
                member.Datacenter,
                member.Role,
                member.PeerUrls,
                member.ClientUrls,
                member.Change
            ),
            "members",
            ["ID", "NAME", "DATACENTER", "ROLE", "PEER URLS", "CLIENT URLS"],
            Row,
            isWide: true
        );

    private static IReadOnlyList<string> Row(ClusterMember member) =>
        [
            Id(member),
            member.Name,
            member.Datacenter,
            member.Role,
            string.Join(',', member.PeerUrls),
            string.Join(',', member.ClientUrls),
        ];

    /// <summary>
    /// Returns the member's name, or its id if it has none. A member that was added without a name has none until its
    /// first start.
    /// </summary>
    public static string NameOf(ClusterMember member) => member.Name.Length > 0 ? member.Name : Id(member);

    private static string Id(ClusterMember member) => member.Id.ToString("x", CultureInfo.InvariantCulture);
}
