using Loom.Server.Cli.Health;
using Loom.Server.Cli.Output;

namespace Loom.Server.Cli.Upkeep;

internal sealed record CompactOutput(long CompactedRevision) : IJsonOutput;

internal sealed record AlarmListOutput(IEnumerable<AlarmOutput> Alarms) : IJsonOutput;

/// <summary>A member has either a hash or a problem.</summary>
internal sealed record HashOutput(string Member, long Revision, long? CompactedRevision, string? Hash, string? Problem)
    : IJsonOutput;

internal sealed record HashListOutput(IEnumerable<HashOutput> Members) : IJsonOutput;
