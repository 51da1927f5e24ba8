using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

internal sealed record LeaseOutput(string Id, long Ttl, long? GrantedTtl = null, IEnumerable<KeyOutput>? Keys = null)
    : IJsonOutput;

internal sealed record LeaseListOutput(IEnumerable<LeaseOutput> Leases) : IJsonOutput;

internal sealed record RevokeOutput(string Id, long Revision) : IJsonOutput;

internal sealed record LockOutput(string Key, long Revision, string Lease) : IJsonOutput;
