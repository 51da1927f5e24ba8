using Grpc.Core;

namespace Loom.Etcd.Translation;

/// <summary>
/// Translates an error of the store as etcd would report it for the method that was called. Most methods use
/// <see cref="EtcdError"/>, but locks, elections and some maintenance calls differ.
/// </summary>
internal static class CallError
{
    public static RpcException From(string method, LoomException exception) =>
        method switch
        {
            "/etcdserverpb.Maintenance/Hash"
            or "/etcdserverpb.Maintenance/HashKV"
            or "/etcdserverpb.Maintenance/Defragment"
            or "/etcdserverpb.Maintenance/Snapshot" => EtcdError.FromUnmapped(exception),
            _ when method.StartsWith("/v3electionpb.Election/", StringComparison.Ordinal) => ClaimError.From(
                exception,
                ClaimError.NotLeaderText
            ),
            _ when method.StartsWith("/v3lockpb.Lock/", StringComparison.Ordinal) => ClaimError.From(
                exception,
                ClaimError.SessionExpired
            ),
            _ => EtcdError.From(exception),
        };
}
