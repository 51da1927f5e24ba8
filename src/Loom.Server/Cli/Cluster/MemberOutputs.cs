using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Cluster;

internal sealed record MemberOutput(
    string Id,
    string Name,
    string Datacenter,
    string Role,
    IEnumerable<string> PeerUrls,
    IEnumerable<string> ClientUrls
) : IJsonOutput;

internal sealed record PlanOutput(
    string Plan,
    IEnumerable<PlanCheckOutput> Answers,
    IEnumerable<string> Steps,
    string Mended
) : IJsonOutput;

internal sealed record PlanCheckOutput(string Question, bool Yes, string Because);
