using Grpc.Core;
using Loom.AspNetCore.Etcd.Translation;
using Loom.Raft;
using Microsoft.Extensions.Primitives;
using Wire = Loom.Client.Protos.Etcd;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// Builds the headers of etcd's responses, and tells whether this member has a leader. The cluster, member and term
/// rarely change, so the status is cached for 10 ms instead of being read for each call. The revision is always the
/// response's own.
/// </summary>
internal sealed class HeaderSource(ILoomReplica store)
{
    private const long MaxAgeMilliseconds = 10;
    private Cached? cached;

    public ClientPositions Positions { get; } = new(store);

    /// <summary>True if a leader is known, or a failover is under way.</summary>
    public bool HasLeader => Current().HasLeader;

    /// <summary>True if this member has heard no leader for three election timeouts (rule N5).</summary>
    public bool IsLeaderLost => Current().NoQuorum;

    /// <summary>
    /// Returns whether the call has the header <c>hasleader: true</c>. With it, an etcd client asks for an immediate
    /// error instead of a response from a member that knows no leader.
    /// </summary>
    public static bool AsksForLeader(ServerCallContext context) =>
        context.GetHttpContext().Request.Headers.TryGetValue("hasleader", out StringValues values)
        && values.Count > 0
        && values[0] == "true";

    /// <summary>
    /// Refuses the call if it requires a leader (<see cref="AsksForLeader"/>) and this member knows none.
    /// </summary>
    /// <exception cref="RpcException">Unavailable, if the call is refused.</exception>
    public void RequireLeaderIfAsked(ServerCallContext context)
    {
        if (AsksForLeader(context) && !HasLeader)
        {
            throw EtcdError.Refused(LoomErrorCode.NoQuorum);
        }
    }

    public Wire.ResponseHeader At(Revision revision) => At(revision.Number);

    public Wire.ResponseHeader WithoutRevision() => At(0);

    private Wire.ResponseHeader At(long revision)
    {
        Cached now = Current();
        return new Wire.ResponseHeader
        {
            ClusterId = now.ClusterId,
            MemberId = now.MemberId,
            RaftTerm = now.Term,
            Revision = revision,
        };
    }

    private Cached Current()
    {
        long now = Environment.TickCount64;
        Cached? known = Volatile.Read(ref cached);
        if (known is not null && now - known.ReadAt <= MaxAgeMilliseconds)
        {
            return known;
        }

        RaftNodeStatus status = store.Status.Raft;
        Cached fresh = new(
            now,
            status.ClusterId,
            status.MemberId.Value,
            (ulong)status.Term,
            status.ExpectsLeader,
            status.NoQuorum
        );
        Volatile.Write(ref cached, fresh);
        return fresh;
    }

    private sealed record Cached(
        long ReadAt,
        ulong ClusterId,
        ulong MemberId,
        ulong Term,
        bool HasLeader,
        bool NoQuorum
    );
}
