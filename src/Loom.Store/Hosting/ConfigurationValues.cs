using System.Globalization;
using System.Net.Security;
using System.Security.Authentication;
using Loom.Raft;
using Loom.Raft.Options;
using Loom.Store.Options;
using Microsoft.Extensions.Configuration;

namespace Loom.Store.Hosting;

/// <summary>
/// Reads values of configuration as an operator writes them: <c>5s</c> or <c>00:00:05</c>, lists with commas or as
/// arrays, members as text or as objects.
/// </summary>
internal static class ConfigurationValues
{
    public static string Text(IConfigurationSection section) =>
        section.Value ?? throw new ConfigurationException($"{section.Path} is a section", "write its value as text");

    public static bool Boolean(IConfigurationSection section) =>
        bool.TryParse(Text(section), out bool value) ? value : throw Bad(section, "true or false");

    public static long Whole(IConfigurationSection section) =>
        long.TryParse(Text(section), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long value)
            ? value
            : throw Bad(section, "a whole number");

    public static int Small(IConfigurationSection section) =>
        Whole(section) is >= int.MinValue and <= int.MaxValue and var value
            ? (int)value
            : throw Bad(section, "a smaller number");

    /// <summary>A number without a unit is refused: .NET would read it as days.</summary>
    public static TimeSpan Duration(IConfigurationSection section)
    {
        string text = Text(section);
        return GoDuration.Parse(text, TimeSpan.MaxValue.TotalMilliseconds / 2)
            ?? (
                text.Contains(':', StringComparison.Ordinal)
                && TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out TimeSpan value)
                    ? value
                    : throw Bad(section, "a duration such as 5s, 100ms or 00:00:05")
            );
    }

    public static PlacementGoal Goal(IConfigurationSection section) =>
        Name<PlacementGoal>(section, "Majority or TwoDatacenters");

    public static string[] List(IConfigurationSection section) =>
        section.Value is { } text
            ? text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            : [.. section.GetChildren().Select(Text)];

    /// <summary>The text of <c>--initial-cluster</c>, the same in pieces, or an object for each member.</summary>
    public static IReadOnlyList<InitialMember> Members(IConfigurationSection section, List<string> errors)
    {
        IConfigurationSection[] children = [.. section.GetChildren()];
        return children.Any(child => child.Value is null)
            ? [.. children.Select(child => Member(child, errors))]
            : InitialClusterText.Parse(section.Path, string.Join(',', List(section)));
    }

    /// <summary>Tls12 and Tls13, as .NET writes them, or TLS1.2 and TLS1.3, as etcd does.</summary>
    public static SslProtocols Protocols(IConfigurationSection section) =>
        List(section)
            .Aggregate(SslProtocols.None, (all, name) => all
                | name.ToUpperInvariant() switch
                {
                    "TLS12" or "TLS1.2" => SslProtocols.Tls12,
                    "TLS13" or "TLS1.3" => SslProtocols.Tls13,
                    _ => throw Bad(section, "Tls12, Tls13 or both with a comma"),
                });

    public static TlsCipherSuite[] Suites(IConfigurationSection section) =>
        [.. List(section).Select(name => CipherSuiteNames.Find(name) ?? throw Bad(section, CipherSuiteNames.Expected))];

    public static ConfigurationException Bad(IConfigurationSection section, string expected) =>
        new($"{section.Path} is '{section.Value ?? string.Join(',', List(section))}'", $"use {expected}");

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
