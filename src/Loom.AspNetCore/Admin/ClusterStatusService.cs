using System.Text.Json;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Client.Protos.Admin;
using Loom.Raft;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Admin;

/// <summary>
/// Serves loom.v1.Cluster: the status that <c>loom status</c> shows and etcd's API has no fields for, and changes of
/// the members and the settings. The status is local, and needs no quorum.
/// </summary>
internal sealed class ClusterStatusService(Callers callers, ClientPort port) : Cluster.ClusterBase
{
    public override async Task<ClusterStatusResponse> Status(ClusterStatusRequest request, ServerCallContext context)
    {
        ILoomReplica store = await callers.RequireUserAsync(context);
        return new ClusterStatusResponse { Report = Report(store, store.Status) };
    }

    public override async Task<ChangeMembersResponse> ChangeMembers(
        ChangeMembersRequest request,
        ServerCallContext context
    )
    {
        MembershipChange change = MemberChangeText.Read(request);
        ILoomReplica store = await callers.RequireRootAsync(context);
        string token = store.Cluster.ClusterToken;
        Raft.Configuration members;
        string placement;
        if (request.DryRun)
        {
            (members, placement) = store.Cluster.Preview(change);
        }
        else
        {
            members = await store.Cluster.ChangeAsync(change, context.CancellationToken);
            RaftNodeStatus now = store.Status.Raft;
            placement = FurtherLosses.Sentence(members, now.MissingVoters, noQuorum: false, now.CutLinks);
        }

        LoomStatus after = store.Status with { Listed = members, FaultTolerance = placement };
        return new ChangeMembersResponse { Report = Report(store, after), ClusterToken = token };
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
                Shared = one.IsClusterWide,
                Allowed = one.AllowedValues,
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
            ? await cluster.PreviewSettingAsync(
                request.Name,
                request.Value,
                request.AcceptRisk,
                context.CancellationToken
            )
            : await cluster.ChangeSettingAsync(
                request.Name,
                request.Value,
                request.AcceptRisk,
                context.CancellationToken
            );
        return new ChangeSettingResponse
        {
            Before = change.OldValue,
            After = change.NewValue,
            Effect = change.Effect,
        };
    }

    private string Report(ILoomReplica store, LoomStatus status) =>
        JsonSerializer.Serialize(MemberReports.Of(status, store.RecentLoad(), port), ReportJson.Default.MemberReport);
}
