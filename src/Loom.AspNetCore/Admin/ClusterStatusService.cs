using System.Buffers.Binary;
using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Admin.Protos;
using Loom.AspNetCore.Etcd;
using Loom.AspNetCore.Health;
using Loom.Raft;
using Loom.Store;
using Loom.Store.Diagnostics;

namespace Loom.AspNetCore.Admin;

/// <summary>
/// loom.v1.Cluster: what <c>loom status</c> shows and etcd's API has no field for. Local; needs no quorum.
/// </summary>
internal sealed class ClusterStatusService(Callers callers, NodeAddresses addresses, PortRpcHandlers port)
    : Cluster.ClusterBase
{
    public override async Task<ClusterStatusResponse> Status(ClusterStatusRequest request, ServerCallContext context)
    {
        ILoomReplica store = await callers.RequireUserAsync(context);
        LoomStatus status = store.Status;
        ClusterStatusResponse response = Describe(status, addresses);
        LoadReport load = store.RecentLoad();
        (response.LocalReads, response.LeaderReads) = (load.LocalReads, load.LeaderReads);
        response.Warnings.AddRange([.. status.Warnings, .. port.Warnings]);
        return response;
    }

    public override async Task<ChangeMembersResponse> ChangeMembers(
        ChangeMembersRequest request,
        ServerCallContext context
    )
    {
        MembershipChange change = MemberChangeText.Read(request);
        ILoomReplica store = await callers.RequireRootAsync(context);
        ChangeMembersResponse response = new() { ClusterToken = store.Cluster.Token };
        Raft.Configuration members;
        if (request.DryRun)
        {
            (members, response.Placement) = store.Cluster.Preview(change);
        }
        else
        {
            members = await store.Cluster.ChangeAsync(change, context.CancellationToken);

            // A member that has removed itself never gets the entry that ends the joint configuration.
            RaftNodeStatus now = store.Status.Raft;
            response.Placement = FurtherLosses.Sentence(
                members with
                {
                    OutgoingVoters = [],
                },
                now.MissingVoters,
                noQuorum: false,
                now.CutLinks
            );
        }

        RaftNodeStatus raft = store.Status.Raft;
        response.Members.AddRange(members.Members.Select(member => Describe(member, raft, addresses)));
        return response;
    }

    public override async Task<SettingsResponse> Settings(SettingsRequest request, ServerCallContext context)
    {
        ILoomReplica store = await callers.RequireUserAsync(context);
        SettingsResponse response = new();
        response.Settings.AddRange(
            store.Cluster.Settings.Select(one => new SettingValue
            {
                Name = one.Name,
                Value = one.Value,
                Shared = one.IsShared,
                Allowed = one.Allowed,
            })
        );
        return response;
    }

    public override async Task<ChangeSettingResponse> ChangeSetting(
        ChangeSettingRequest request,
        ServerCallContext context
    )
    {
        ILoomCluster cluster = (await callers.RequireRootAsync(context)).Cluster;
        SettingChange change = request.DryRun
            ? cluster.PreviewSetting(request.Name, request.Value, request.AcceptRisk)
            : await cluster.ChangeSettingAsync(
                request.Name,
                request.Value,
                request.AcceptRisk,
                context.CancellationToken
            );
        return new ChangeSettingResponse
        {
            Before = change.Before,
            After = change.After,
            Effect = change.Effect,
        };
    }

    internal static ClusterStatusResponse Describe(LoomStatus status, NodeAddresses addresses)
    {
        RaftNodeStatus raft = status.Raft;
        ClusterStatusResponse response = new()
        {
            ClusterId = raft.ClusterId,
            MemberId = raft.MemberId.Value,
            Name = status.Configuration.Find(raft.MemberId)?.Name ?? "",
            Role = NodeRoleText.Of(raft.Role),
            Term = raft.Term,
            LeaderId = raft.Leader.Value,
            LastIndex = raft.LastIndex,
            CommitIndex = raft.CommitIndex,
            AppliedIndex = raft.AppliedIndex,
            Revision = status.Revision.Number,
            CompactRevision = status.CompactRevision.Number,
            Epoch = status.Epoch,
            Keys = status.Keys,
            SizeBytes = status.SizeBytes,
            LogBytes = raft.LogBytes,
            ApplyHash = Bytes(raft.ApplyHash),
            NoQuorum = raft.NoQuorum,
            Failure = raft.Failure ?? "",
            Problem = raft.Problem ?? "",
            Placement = status.Placement,
            PlacementGoal = status.Configuration.Goal == PlacementGoal.TwoDatacenters ? "two-datacenters" : "majority",
            Version = NodeVersion.Text,
            SizeInUseBytes = status.SizeInUseBytes,
            QuotaBytes = status.QuotaBytes,
            DiskFreeBytes = status.DiskFreeBytes,
            SpaceRefusal = status.SpaceRefusal ?? "",
            Autopilot = raft.Autopilot ?? "",
            FeatureLevel = status.Configuration.FeatureLevel,
            ReadLeaseMilliseconds = (long)status.Configuration.ReadLeaseDuration.TotalMilliseconds,
            Observers = raft.Observers,
            IsObserver = raft.IsObserver,
            SourceId = raft.Source.Value,
            SnapshotBytes = raft.Snapshot?.Bytes ?? 0,
            SnapshotEstimatedBytes = raft.Snapshot?.EstimatedBytes ?? 0,
        };
        response.Alarms.AddRange(
            status.Alarms.Select(alarm => new ClusterAlarm
            {
                MemberId = alarm.Member.Value,
                Kind = alarm.Kind.ToString().ToUpperInvariant(),
                Automatic = alarm.IsAutomatic,
            })
        );
        response.Members.AddRange(status.Configuration.Members.Select(member => Describe(member, raft, addresses)));
        return response;
    }

    private static ClusterMember Describe(Member member, RaftNodeStatus raft, NodeAddresses addresses)
    {
        bool self = member.Id == raft.MemberId;
        PeerStatus? peer = raft.Peers.FirstOrDefault(p => p.Id == member.Id);
        return new ClusterMember
        {
            Id = member.Id.Value,
            Name = member.Name,
            Datacenter = member.Datacenter,
            Role = member.Role.ToString().ToLowerInvariant(),
            Connected = self || peer is { Connected: true },
            MatchIndex = peer?.Match ?? 0,
            RttMilliseconds =
                peer is { Connected: true } known && double.IsFinite(known.RttMilliseconds) ? known.RttMilliseconds : 0,
            Suspicion = peer?.Suspicion ?? 0,
            Trouble = peer?.Problem ?? "",
            Missing = raft.MissingVoters.Contains(member.Id),
            HoldsReadLease = self ? raft.HoldsReadLease : raft.ReadLeaseHolders.Contains(member.Id),
            ProtocolVersion = self ? raft.ProtocolVersion : peer?.ProtocolVersion ?? 0,
            PeerUrls = { member.PeerUrls },
            ClientUrls = { addresses.Of(member, raft) },
        };
    }

    private static ByteString Bytes(UInt128 hash)
    {
        byte[] bytes = new byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, hash);
        return UnsafeByteOperations.UnsafeWrap(bytes);
    }
}
