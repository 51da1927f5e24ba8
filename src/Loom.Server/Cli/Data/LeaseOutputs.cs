using System.Text;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

internal sealed record LeaseOutput(string Id, long Ttl, long? GrantedTtl = null, IEnumerable<KeyOutput>? Keys = null)
    : IJsonOutput;

internal sealed record RevokeOutput(string Id, long Revision) : IJsonOutput;

internal sealed record LockOutput(string Key, long Revision, string Lease) : IJsonOutput
{
    public static LockOutput Of(LockHandle handle) =>
        new(
            Encoding.UTF8.GetString(handle.FencingToken.Key.Span),
            handle.FencingToken.Revision.Number,
            LeaseText.Of(handle.Lease.Number)
        );
}

internal sealed record HeldLockOutput(string Name, string Lease, long Revision, long Ttl, int Waiters) : IJsonOutput;
