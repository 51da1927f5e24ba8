using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Cluster;

internal sealed record CompactOutput(long CompactedRevision) : IJsonOutput;

/// <summary>A member has either a hash or a problem.</summary>
internal sealed record HashOutput(string Member, long Revision, long? CompactedRevision, string? Hash, string? Problem)
    : IJsonOutput;
