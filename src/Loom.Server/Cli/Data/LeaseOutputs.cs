using System.Text;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

/// <summary>One lease in the JSON output of <c>loom lease</c>. The TTLs are in seconds.</summary>
internal sealed record LeaseOutput(string Id, long Ttl, long? GrantedTtl = null, IEnumerable<KeyOutput>? Keys = null)
    : IJsonOutput;

/// <summary>The JSON output of <c>loom lease revoke</c>.</summary>
internal sealed record RevokeOutput(string Id, long Revision) : IJsonOutput;

/// <summary>The lock that <c>loom lock</c> has acquired: its key, its fencing revision and its lease.</summary>
internal sealed record LockOutput(string Key, long Revision, string Lease) : IJsonOutput
{
    public static LockOutput Of(LockHandle handle) =>
        new(
            Encoding.UTF8.GetString(handle.FencingToken.Key.Span),
            handle.FencingToken.Revision.Number,
            LeaseText.Of(handle.Lease.Number)
        );
}

/// <summary>One lock in the output of <c>loom lock list</c>. The TTL is the seconds that are left.</summary>
internal sealed record HeldLockOutput(string Name, string Lease, long Revision, long Ttl, int Waiters) : IJsonOutput;
