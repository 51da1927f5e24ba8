using Grpc.Core;
using Loom.Client.Translation;
using Loom.Raft;
using Microsoft.Extensions.Primitives;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// Tells this member's cluster, id and term, and whether it has a leader. They rarely change, so the status is cached
/// for 10 ms instead of being read for each call.
/// </summary>
internal sealed class MemberFacts(ILoomReplica store)
{
    private const long MaxAgeMilliseconds = 10;
    private Cached? cached;

    /// <summary>True if a leader is known, or a failover is under way.</summary>
    public bool HasLeader => Current().HasLeader;

    /// <summary>True if this member has heard no leader for three election timeouts (rule N5).</summary>
    public bool IsLeaderLost => Current().NoQuorum;

    /// <summary>
    /// Returns whether the call has the header <c>hasleader: true</c>. With it, a client asks for an immediate
    /// error instead of a response from a member that knows no leader.
    /// </summary>
    public static bool AsksForLeader(ServerCallContext context) =>
        context.GetHttpContext().Request.Headers.TryGetValue(CallMetadata.RequireLeader, out StringValues values)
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
            throw GrpcErrors.Refused(LoomErrorCode.NoQuorum);
        }
    }

    /// <summary>Returns the facts, which are at most 10 ms old.</summary>
    public Cached Current()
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

    internal sealed record Cached(
        long ReadAt,
        ulong ClusterId,
        ulong MemberId,
        ulong Term,
        bool HasLeader,
        bool NoQuorum
    );
}
