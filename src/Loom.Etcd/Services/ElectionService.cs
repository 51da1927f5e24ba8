using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Calls.Admission;
using Loom.Etcd.Translation;
using Wire = Loom.Etcd.Protos;

namespace Loom.Etcd.Services;

/// <summary>
/// Serves etcd's v3election service, for clients that have no election recipe of their own. Its candidates wait in the
/// same queue as those of <c>LoomElection</c> and <c>etcdctl elect</c>.
/// </summary>
internal sealed class ElectionService(Callers callers, HeaderSource headers, OpenStreams streams, SharedClaims shared)
    : Wire.Election.ElectionBase
{
    public override Task<Wire.CampaignResponse> Campaign(Wire.CampaignRequest request, ServerCallContext context) =>
        streams.RunAsync(context, async ending =>
        {
            (LockEntry claim, _) = await ClaimCalls.WinAsync(
                callers.For(context),
                shared,
                request.Name.Memory,
                request.Lease,
                request.Value.Memory,
                ending.Token
            );

            // As in etcd, the header has the revision of the claim, however long the candidate has waited.
            return new Wire.CampaignResponse { Header = headers.At(claim.Revision), Leader = Key(request.Name, claim) };
        });

    public override async Task<Wire.ProclaimResponse> Proclaim(Wire.ProclaimRequest request, ServerCallContext context)
    {
        LockEntry claim = Claimed(request.Leader);
        LockEntry kept = claim with { Lease = await ClaimCalls.LeaseAsync(callers.For(context), claim.Lease) };
        (bool holds, Revision revision) = await new LockQueue(
            callers.For(context),
            request.Leader.Name.Memory
        ).SetValueAsync(kept, request.Value.Memory, CancellationToken.None);
        return holds ? new Wire.ProclaimResponse { Header = headers.At(revision) } : throw ClaimError.NotLeader();
    }

    public override async Task<Wire.ResignResponse> Resign(Wire.ResignRequest request, ServerCallContext context)
    {
        // Resigning after the leadership was lost does nothing, and is not an error.
        LockEntry claim = Claimed(request.Leader);
        (_, Revision revision) = await new LockQueue(callers.For(context), claim.Key).LeaveAsync(
            claim,
            CancellationToken.None
        );
        return new Wire.ResignResponse { Header = headers.At(revision) };
    }

    public override async Task<Wire.LeaderResponse> Leader(Wire.LeaderRequest request, ServerCallContext context)
    {
        ElectionLeader? seen = await new LockQueue(callers.For(context), request.Name.Memory).FirstAsync(
            ReadConsistency.WholeStore,
            CancellationToken.None
        );
        return Response(seen ?? throw ClaimError.Unknown(ClaimError.NoLeader));
    }

    /// <summary>
    /// Streams each new leader, and each new value of a leader, until the client leaves or the node stops.
    /// </summary>
    public override Task Observe(
        Wire.LeaderRequest request,
        IServerStreamWriter<Wire.LeaderResponse> responseStream,
        ServerCallContext context
    ) => streams.RunAsync(context, async ending =>
        {
            CallTicket? ticket = CallTicket.Of(context.GetHttpContext());
            ILoomReplica caller = callers.For(context);
            LockQueue line = new(caller, request.Name.Memory)
            {
                WatchLeader = (query, token) => caller.WatchAsync(query, ticket?.Watches, token),
            };
            await foreach (ElectionLeader seen in line.ObserveAsync(ending.Token))
            {
                // The stream keeps the last leader, and a copy of it until the client has read that.
                ticket?.Cover(2L * (seen.KeyValue.Key.Length + seen.KeyValue.Value.Length));
                await responseStream.WriteAsync(Response(seen), ending.Token);
            }
        });

    private static Wire.LeaderKey Key(ByteString name, LockEntry claim) =>
        new()
        {
            Name = name,
            Key = UnsafeByteOperations.UnsafeWrap(claim.Key),
            Rev = claim.CreateRevision.Number,
            Lease = claim.Lease,
        };

    private static LockEntry Claimed(Wire.LeaderKey? leader) =>
        leader is null
            ? throw ClaimError.Unknown(ClaimError.MissingLeader)
            : new LockEntry(
                leader.Key.Memory,
                new Revision(leader.Rev),
                leader.Lease,
                default,
                default,
                Entered: false
            );

    private Wire.LeaderResponse Response(ElectionLeader seen) =>
        new() { Header = headers.At(seen.Revision), Kv = ResponseTranslation.Pair(seen.KeyValue) };
}
