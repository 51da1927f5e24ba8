using Loom.Core.Hosting;
using Loom.Store.Options;
using Microsoft.Extensions.Configuration;
using static Loom.Core.Hosting.ConfigurationValues;

namespace Loom.Store.Hosting;

/// <summary>
/// Parses the configuration values that only a replica has: the placement goal and the list of members.
/// </summary>
internal static class ReplicaValues
{
    public static PlacementGoal Goal(IConfigurationSection section) =>
        Name<PlacementGoal>(section, "Majority or TwoDatacenters");

    /// <summary>
    /// Reads the list of members. It may be one text in the format of <c>--initial-cluster</c>, an array of such texts,
    /// or an array with an object for each member.
    /// </summary>
    public static IReadOnlyList<InitialMember> Members(IConfigurationSection section, List<string> errors)
    {
        IConfigurationSection[] children = [.. section.GetChildren()];
        return children.Any(child => child.Value is null)
            ? [.. children.Select(child => Member(child, errors))]
            : InitialClusterText.Parse(section.Path, string.Join(',', List(section)));
    }

    private static InitialMember Member(IConfigurationSection section, List<string> errors)
    {
        MemberValues member = new();
        MemberValues.Keys.Bind(section, member, errors);
        return new InitialMember(member.Name, member.Datacenter ?? member.Name, member.Role, member.PeerUrls);
    }

    private static MemberRole InitialRole(IConfigurationSection section)
    {
        MemberRole role = Name<MemberRole>(section, "Voter or Standby");
        return role is MemberRole.Voter or MemberRole.Standby ? role : throw Bad(section, "Voter or Standby");
    }

    private static T Name<T>(IConfigurationSection section, string expected)
        where T : struct, Enum =>
        Enum.TryParse(Text(section), ignoreCase: true, out T value) && Enum.IsDefined(value)
            ? value
            : throw Bad(section, expected);

    private sealed class MemberValues
    {
        public static ConfigurationKeys<MemberValues> Keys { get; } =
            new ConfigurationKeys<MemberValues>("a setting of a member")
                .Add(nameof(Name), Text, (member, value) => member.Name = value)
                .Add(nameof(Datacenter), Text, (member, value) => member.Datacenter = value)
                .Add(nameof(Role), InitialRole, (member, value) => member.Role = value)
                .Add(nameof(PeerUrls), List, (member, value) => member.PeerUrls = value);

        public string Name { get; private set; } = "";

        public string? Datacenter { get; private set; }

        public MemberRole Role { get; private set; } = MemberRole.Voter;

        public IReadOnlyList<string> PeerUrls { get; private set; } = [];
    }
}
