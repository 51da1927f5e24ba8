using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Wire = Loom.Etcd.Protos.Locks;

namespace Loom.Etcd.Services;

/// <summary>
/// Serves etcd's v3lock service, for clients that have no lock recipe of their own. Its callers wait in the same queue
/// as those of <c>LoomLock</c> and <c>etcdctl lock</c>.
/// </summary>
internal sealed class LockService(Callers callers, HeaderSource headers, OpenStreams streams, SharedClaims shared)
    : Wire.Lock.LockBase
{
    public override Task<Wire.LockResponse> Lock(Wire.LockRequest request, ServerCallContext context) =>
        streams.RunAsync(context, async ending =>
        {
            (LockEntry claim, Revision first) = await ClaimCalls.WinAsync(
                callers.For(context),
                shared,
                request.Name.Memory,
                request.Lease,
                null,
                ending.Token
            );
            return new Wire.LockResponse
            {
                Header = headers.At(first),
                Key = UnsafeByteOperations.UnsafeWrap(claim.Key),
            };
        });

    /// <summary>
    /// Releases a lock by deleting the key that the request names. As in etcd, it does not matter which client holds
    /// the lock, or whether the key exists.
    /// </summary>
    public override async Task<Wire.UnlockResponse> Unlock(Wire.UnlockRequest request, ServerCallContext context)
    {
        DeleteResult result = await callers
            .For(context)
            .DeleteAsync(KeyRange.Single(request.Key.Memory), CancellationToken.None);
        return new Wire.UnlockResponse { Header = headers.At(result.Revision) };
    }
}
