using System.Buffers.Binary;
using System.Text;
using System.Text.Json.Nodes;
using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Errors;
using Loom.Client.Protos.Admin;
using Loom.Raft;
using MemberChange = Loom.Client.Protos.Admin.MemberChange;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Carries out the changes that root can make on the dashboard: to members, settings, leadership and jobs. A call is a
/// dry run unless it says <c>"apply": true</c>.
/// </summary>
internal sealed partial class DashboardActions(ILoomReplica store, ILogger log)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Previews or applies a membership change, as <c>loom member</c> does: add, promote, demote, remove, replace or
    /// update.
    /// </summary>
    public async Task<JsonObject> ChangeAsync(DashboardCall call, ConnectionInfo connection)
    {
        await call.Store.Auth.RequireRootAsync(call.Token);
        ChangeMembersRequest request = new() { AcceptRisk = call.Text("acceptRisk").Trim() };
        request.Changes.AddRange(StepsOf(call));
        MembershipChange change = MemberChangeText.Read(request);
        if (call.IsSet("apply"))
        {
            Configuration after = await call.Store.Cluster.ChangeAsync(change, call.Token);
            Log(connection, string.Join(", ", change.Steps.Select(step => $"{step.Kind} {step.Id}")));
            return Response(after, null);
        }

        (Configuration members, string placement) = call.Store.Cluster.Preview(change);
        JsonObject response = Response(members, placement);
        if (members.Members.Any(member => member.Role == MemberRole.Joining))
        {
            Member[] later =
            [
                .. members.Members.Select(m => m.Role == MemberRole.Joining ? m with { Role = MemberRole.Voter } : m),
            ];
            response["later"] = FurtherLosses.Sentence(
                members with
                {
                    Members = later,
                },
                store.Status.Raft.MissingVoters,
                noQuorum: false
            );
        }

        return response;
    }

    /// <summary>Returns the settings that <c>loom config get</c> shows. Every user may see them.</summary>
    public static JsonObject Settings(DashboardCall call) =>
        new()
        {
            ["rows"] = DashboardCall.List(
                call.Store.Cluster.Settings.Select(one => new JsonObject
                {
                    ["name"] = one.Name,
                    ["value"] = one.Value,
                    ["shared"] = one.IsClusterWide,
                    ["allowed"] = one.AllowedValues,
                })
            ),
        };

    /// <summary>Previews or applies the change of one setting, as <c>loom config set</c> does.</summary>
    public async Task<JsonObject> SetAsync(DashboardCall call, ConnectionInfo connection)
    {
        await call.Store.Auth.RequireRootAsync(call.Token);
        string name = call.Text("name");
        string value = call.Text("value").Trim();
        string risk = call.Text("acceptRisk");
        SettingChange change;
        if (call.IsSet("apply"))
        {
            change = await call.Store.Cluster.ChangeSettingAsync(name, value, risk, call.Token);
            Log(connection, $"Set {name} to '{change.NewValue}'");
        }
        else
        {
            change = await call.Store.Cluster.PreviewSettingAsync(name, value, risk, call.Token);
        }

        return new JsonObject
        {
            ["before"] = change.OldValue,
            ["after"] = change.NewValue,
            ["effect"] = change.Effect,
        };
    }

    /// <summary>
    /// Previews or applies a transfer of leadership to the voter <c>id</c>. Any member takes the call, and asks the
    /// leader to hand over.
    /// </summary>
    public async Task<JsonObject> TransferAsync(DashboardCall call, ConnectionInfo connection)
    {
        // Check again after a read barrier, as the store does for this call, so that a role which was just revoked
        // through another member no longer counts.
        await call.Store.Auth.RequireRootAsync(call.Token);
        await call.Store.ReadBarrierAsync(call.Token);
        await call.Store.Auth.RequireRootAsync(call.Token);
        LoomStatus status = store.Status;
        Member? target = status.Configuration.Find(call.Member("id"));
        string? obstacle =
            target is not { Role: MemberRole.Voter } ? "Only a voter can lead. Promote the member first."
            : status.Raft.Leader.IsNone ? "No member leads now. Try again after the election."
            : target.Id == status.Raft.Leader ? $"{target.Name} leads already."
            : status.Raft.MissingVoters.Contains(target.Id)
                ? $"{target.Name} is cut off from the leader, or behind. Choose another voter."
            : null;
        if (obstacle is not null)
        {
            throw Conflict(obstacle);
        }

        if (call.IsSet("apply"))
        {
            await HandOverAsync(status.Raft.Leader, target!.Id, call.Token);
            Log(connection, $"Transfer leadership to {target.Id}");
        }

        return Response(status.Listed, status.FaultTolerance);
    }

    private static JsonObject Response(Configuration members, string? placement) =>
        new()
        {
            ["members"] = DashboardCall.List(members.Members.Select(DashboardFrames.Describe)),
            ["placement"] = placement,
        };

    private MemberChange[] StepsOf(DashboardCall call)
    {
        MemberChange step = new() { Kind = call.Text("kind"), Id = call.Member("id").Value };
        if (step.Kind == "replace")
        {
            MemberId successor = call.Member("successor");
            step.Kind = "remove";

            // Refuse a successor that is a voter. Promoting it would change nothing, which would leave a plain removal
            // that the user did not ask for. If that removal is under way, this is a repeat, and waits for it.
            Configuration listed = store.Status.Listed;
            bool isRepeat = listed.Find(new MemberId(step.Id))?.Transition == Raft.Model.MemberTransition.Leaves;
            return listed.Find(successor)?.Role == MemberRole.Voter && !isRepeat
                ? throw DashboardRefusal.Wrong("The successor is a voter already. Choose a standby or a learner.")
                : [new MemberChange { Kind = "promote", Id = successor.Value }, step];
        }

        if (step.Kind == "add")
        {
            step.Name = call.Text("name");
            step.Datacenter = call.Text("datacenter");
            step.Role = call.Text("role");
        }

        if (step.Kind is "add" or "update")
        {
            step.PeerUrls.AddRange(
                call.Text("peerUrls").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            );
        }

        return [step];
    }

    private async Task HandOverAsync(MemberId leader, MemberId target, CancellationToken token)
    {
        byte[] rpcRequest = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(rpcRequest, target.Value);
        MemberResponse response = await store.Cluster.Rpc.CallAsync(
            leader,
            "loom.page.transfer",
            rpcRequest,
            Timeout,
            token
        );
        if (response.Problem is not null || !response.Bytes.IsEmpty)
        {
            throw new DashboardRefusal(
                StatusCodes.Status503ServiceUnavailable,
                $"{response.Problem ?? Encoding.UTF8.GetString(response.Bytes.Span)} Look who leads before you try again."
            );
        }
    }

    private void Log(ConnectionInfo connection, string action) =>
        log.LogInformation(
            NodeEvents.PageAction,
            "An operator at {Address} used the page: {Action}",
            connection.RemoteIpAddress,
            action
        );
}
