using Loom.Server.Cli.Shell;
using Loom.Store.State;

namespace Loom.Server.Cli.Import;

/// <summary>The JSON output of a finished import. The hash is etcd's HashKV at the revision of the snapshot.</summary>
internal sealed record ImportOutput(
    long Revision,
    long CompactRevision,
    long Keys,
    long Leases,
    int Users,
    int Roles,
    long HashRevision,
    uint Hash
) : IJsonOutput
{
    /// <summary>How long neither etcd nor Loom took writes, or null if the source was a file.</summary>
    public long? PauseMilliseconds { get; init; }

    public static ImportOutput Of(EtcdSnapshot snapshot, AuthState users, long revision, long keys, long leases) =>
        new(
            revision,
            snapshot.Compacted,
            keys,
            leases,
            users.Users.Count,
            users.Roles.Count,
            snapshot.Revision,
            snapshot.Hash
        );
}
