using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Cluster;

/// <summary>One member in the JSON output of <c>loom member</c>.</summary>
internal sealed record MemberOutput(
    string Id,
    string Name,
    string Datacenter,
    string Role,
    IEnumerable<string> PeerUrls,
    IEnumerable<string> ClientUrls,
    string? Change
) : IJsonOutput;
