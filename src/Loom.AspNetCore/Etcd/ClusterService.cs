using Grpc.Core;
using Loom.AspNetCore.Etcd.Translation;
using Loom.Raft;
using Loom.Store.Options;
using Wire = Loom.Client.Protos.Etcd;

namespace Loom.AspNetCore.Etcd;

/// <summary>etcd's Cluster: the members, and how they change.</summary>
internal sealed class ClusterService(ILoomReplica store, Callers callers, HeaderSource headers, NodeAddresses addresses)
    : Wire.Cluster.ClusterBase
{
    /// <summary>
    /// Open to every caller, as in etcd 3.4: Patroni asks for the members before it logs in. Late etcd 3.5 wants a
    /// token for this call, so Patroni 3.0 cannot use it as a store. The response tells only addresses, and the caller
    /// already has one of them.
    /// </summary>
    public override async Task<Wire.MemberListResponse> MemberList(
        Wire.MemberListRequest request,
        ServerCallContext context
    )
    {
        if (request.Linearizable)
        {
            await store.ReadBarrierAsync(CancellationToken.None);
        }

        // Go's client takes its endpoints from this list. After an empty one it would never call a server again.
        Wire.MemberListResponse response = new() { Header = headers.WithoutRevision(), Members = { Members() } };
        return response.Members.Count > 0
            ? response
            : throw new LoomException(
                LoomErrorCode.NotInitialized,
                "This server knows no members yet. Try again, or call another server."
            );
    }

    /// <summary>
    /// A new member has no data, so it does not vote yet, whatever the request says: it becomes a voter once it has
    /// caught up. etcd's call names neither it nor its datacenter: the member says both when it comes.
    /// </summary>
    public override async Task<Wire.MemberAddResponse> MemberAdd(
        Wire.MemberAddRequest request,
        ServerCallContext context
    )
    {
        ILoomCluster cluster = callers.For(context).Cluster;
        MemberId id = RaftNode.NewMemberId();
        MemberRole role = request.IsLearner ? MemberRole.Learner : MemberRole.Joining;
        await ChangeAsync(cluster, MemberStep.Add(id, "", "", role, UrlsOf(request.PeerURLs)));
        Wire.MemberAddResponse response = new() { Header = headers.WithoutRevision(), Members = { Members() } };
        response.Member = response.Members.FirstOrDefault(member => member.ID == id.Value)
            ?? throw new RpcException(new Status(StatusCode.NotFound, EtcdError.MemberNotFound));
        return response;
    }

    public override async Task<Wire.MemberRemoveResponse> MemberRemove(
        Wire.MemberRemoveRequest request,
        ServerCallContext context
    )
    {
        await ChangeAsync(callers.For(context).Cluster, MemberStep.Remove(new MemberId(request.ID)));
        return new Wire.MemberRemoveResponse { Header = headers.WithoutRevision(), Members = { Members() } };
    }

    public override async Task<Wire.MemberUpdateResponse> MemberUpdate(
        Wire.MemberUpdateRequest request,
        ServerCallContext context
    )
    {
        MemberStep step = MemberStep.Update(new MemberId(request.ID), UrlsOf(request.PeerURLs));
        await ChangeAsync(callers.For(context).Cluster, step);
        return new Wire.MemberUpdateResponse { Header = headers.WithoutRevision(), Members = { Members() } };
    }

    public override async Task<Wire.MemberPromoteResponse> MemberPromote(
        Wire.MemberPromoteRequest request,
        ServerCallContext context
    )
    {
        MemberId id = new(request.ID);
        if (store.Status.Configuration.Find(id)?.Role == MemberRole.Voter)
        {
            throw new RpcException(new Status(StatusCode.FailedPrecondition, EtcdError.NotALearner));
        }

        await ChangeAsync(callers.For(context).Cluster, MemberStep.Promote(id));
        return new Wire.MemberPromoteResponse { Header = headers.WithoutRevision(), Members = { Members() } };
    }

    /// <summary>etcd's calls have no field for a reason, and etcd lets a cluster shrink.</summary>
    private static async Task ChangeAsync(ILoomCluster cluster, MemberStep step) =>
        _ = await cluster.ChangeAsync(
            new MembershipChange([step]) { AcceptRisk = MembershipChange.EtcdReason },
            CancellationToken.None
        );

    /// <summary>Peer URLs as etcd takes them: at least one, each with a scheme and a port.</summary>
    private static string[] UrlsOf(IEnumerable<string> given)
    {
        try
        {
            string[] urls = [.. given.Select(url => PeerUrl.Check("peer URL", url))];
            return urls.Length > 0
                ? urls
                : throw new RpcException(new Status(StatusCode.InvalidArgument, EtcdError.BadMemberUrls));
        }
        catch (ConfigurationException)
        {
            throw new RpcException(new Status(StatusCode.InvalidArgument, EtcdError.BadMemberUrls));
        }
    }

    private IEnumerable<Wire.Member> Members()
    {
        LoomStatus status = store.Status;
        return status.Configuration.Members.Select(member => Translate(member, status.Raft));
    }

    private Wire.Member Translate(Member member, RaftNodeStatus raft) =>
        new()
        {
            ID = member.Id.Value,

            // An empty name means to etcd's clients that the member was never started. Go's client drops its URL then.
            Name = member.Incarnation == 0 && member.Id != raft.MemberId ? "" : member.Name,

            // A standby serves everything a voter serves. Shown as a learner, Go's clients would refuse to use it.
            IsLearner = member.Role is MemberRole.Learner or MemberRole.Joining,
            PeerURLs = { member.PeerUrls },
            ClientURLs = { addresses.Of(member, raft) },
        };
}
