using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Cluster;

/// <summary>One member in the JSON output of <c>loom member</c>.</summary>
internal sealed record MemberOutput(
    string Id,
    string Name,
    string Datacenter,
    string Role,
    IEnumerable<string> PeerUrls,
    IEnumerable<string> ClientUrls
) : IJsonOutput;

/// <summary>The JSON output of <c>loom plan</c>.</summary>
internal sealed record PlanOutput(
    string Plan,
    IEnumerable<PlanCheckOutput> Answers,
    IEnumerable<string> Steps,
    string Mended
) : IJsonOutput;

/// <summary>
/// One question about a planned cluster, with its answer and the reason, in the JSON output of <c>loom plan</c>.
/// </summary>
internal sealed record PlanCheckOutput(string Question, bool Yes, string Because);
