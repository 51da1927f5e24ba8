using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Cluster;

/// <summary>The JSON output of <c>loom compact</c>.</summary>
internal sealed record CompactOutput(long CompactedRevision) : IJsonOutput;

/// <summary>One member in the JSON output of <c>loom doctor --hashes</c>. It has either a hash or a problem.</summary>
internal sealed record HashOutput(string Member, long Revision, long? CompactedRevision, string? Hash, string? Problem)
    : IJsonOutput;
