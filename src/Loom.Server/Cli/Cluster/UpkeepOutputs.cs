using Loom.Server.Cli.Diagnosis;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Cluster;

internal sealed record CompactOutput(long CompactedRevision) : IJsonOutput;

internal sealed record AlarmListOutput(IEnumerable<AlarmOutput> Alarms) : IJsonOutput;

/// <summary>A member has either a hash or a problem.</summary>
internal sealed record HashOutput(string Member, long Revision, long? CompactedRevision, string? Hash, string? Problem)
    : IJsonOutput;

internal sealed record HashListOutput(IEnumerable<HashOutput> Members) : IJsonOutput;
