using System.Globalization;
using System.Text.Json;
using Loom.AspNetCore.Admin.Protos;
using Loom.Server.Cli.Output;

namespace Loom.Server.Cli.Members;

/// <summary>Writes members in each form of output.</summary>
internal static class MemberTable
{
    public static void Write(DataWriter data, IReadOnlyList<ClusterMember> members) =>
        data.Records(
            "members",
            members,
            Fill,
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

    private static void Fill(Utf8JsonWriter json, ClusterMember member)
    {
        json.WriteString("id", Id(member));
        json.WriteString("name", member.Name);
        json.WriteString("datacenter", member.Datacenter);
        json.WriteString("role", member.Role);
        DataWriter.Texts(json, "peer_urls", member.PeerUrls);
        DataWriter.Texts(json, "client_urls", member.ClientUrls);
    }

    /// <summary>A member that was added without a name has none before its first start.</summary>
    public static string NameOf(ClusterMember member) => member.Name.Length > 0 ? member.Name : Id(member);

    private static string Id(ClusterMember member) => member.Id.ToString("x", CultureInfo.InvariantCulture);
}
