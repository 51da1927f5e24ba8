using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Core.Options;
using Loom.Etcd.Translation;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Options;
using Wire = Loom.Etcd.Protos;

namespace Loom.Etcd.Services;

/// <summary>Serves etcd's Cluster service, which lists, adds, updates, promotes and removes members.</summary>
internal sealed class ClusterService(ILoomReplica store, Callers callers, HeaderSource headers, NodeAddresses addresses)
    : Wire.Cluster.ClusterBase
{
    /// <summary>
    /// Lists the members. As in etcd 3.4 it needs no login, because Patroni asks for the members before it logs in.
    /// (Late etcd 3.5 wants a token for this call, so Patroni 3.0 cannot use it as a store.) The response reveals only
    /// addresses, and the caller already has one of them.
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

        // Never return an empty list. Go's client takes its endpoints from it, and would never call a server again.
        Wire.MemberListResponse response = new() { Header = headers.WithoutRevision(), Members = { Members() } };
        return response.Members.Count > 0
            ? response
            : throw new LoomException(
                LoomErrorCode.NotInitialized,
                "This server knows no members yet. Try again, or call another server."
            );
    }

    /// <summary>
    /// Adds a member. A new member has no data, so it does not vote yet, even if the request asks for a voter. It
    /// becomes one once it has caught up. etcd's request has no name and no datacenter, so the member reports both when
    /// it starts.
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

        // A member that has removed itself never gets the entry that takes it off its own list.
        IEnumerable<Wire.Member> left = Members().Where(member => member.ID != request.ID);
        return new Wire.MemberRemoveResponse { Header = headers.WithoutRevision(), Members = { left } };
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
        if (store.Status.Listed.Find(id) is { Role: MemberRole.Voter, Transition: not MemberTransition.GainsVote })
        {
            throw new RpcException(new Status(StatusCode.FailedPrecondition, EtcdError.NotALearner));
        }

        await ChangeAsync(callers.For(context).Cluster, MemberStep.Promote(id));
        return new Wire.MemberPromoteResponse { Header = headers.WithoutRevision(), Members = { Members() } };
    }

    /// <summary>
    /// Applies one change of the members, and accepts the risk of tolerating fewer failures. etcd lets a cluster
    /// shrink, and its calls have no field for the reason that Loom would ask for.
    /// </summary>
    private static async Task ChangeAsync(ILoomCluster cluster, MemberStep step) =>
        _ = await cluster.ChangeAsync(
            new MembershipChange([step]) { AcceptRisk = MembershipChange.EtcdReason },
            CancellationToken.None
        );

    /// <summary>
    /// Validates peer URLs as etcd does: there must be at least one, and each needs a scheme and a port.
    /// </summary>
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
        return status.Listed.Members.Select(member => Translate(member, status.Raft));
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
