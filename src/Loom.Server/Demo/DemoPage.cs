using Loom.Client.Protos.Admin;
using Loom.Raft;
using Loom.Store.Inspection;

namespace Loom.Server.Demo;

/// <summary>
/// The member whose dashboard URL the demo prints. The demo's script neither kills nor freezes it, so the dashboard
/// stays live.
/// </summary>
internal sealed class DemoPage(DemoCluster cluster, DemoNode node)
{
    public string Url => node.Endpoint + "/loom";

    public string Datacenter => node.Datacenter;

    /// <summary>
    /// Chooses the member for the dashboard. It is outside the leader's datacenter, which will be killed, and it is a
    /// voter, because a standby may be frozen.
    /// </summary>
    public static async Task<DemoPage> ChooseAsync(DemoCluster cluster, CancellationToken token)
    {
        string leading = await cluster.LeaderDatacenterAsync(token);
        return new DemoPage(cluster, cluster.Nodes.First(node => !node.IsStandby && node.Datacenter != leading));
    }

    /// <summary>
    /// Returns the datacenter to kill, which is the leader's. If the leadership has moved into the dashboard's
    /// datacenter, it is first handed over to another one.
    /// </summary>
    public async Task<string> DoomedDatacenterAsync(CancellationToken token)
    {
        for (int tries = 0; tries < 20; tries++)
        {
            string leading = await cluster.LeaderDatacenterAsync(token);
            if (leading != node.Datacenter)
            {
                return leading;
            }

            foreach (DemoNode near in cluster.Nodes.Where(near => near.Datacenter == leading))
            {
                await HandOverAsync(near, token);
            }

            await Task.Delay(100, token);
        }

        // No other voter has taken over, because the user has killed them.
        return node.Datacenter;
    }

    private static async Task HandOverAsync(DemoNode from, CancellationToken token)
    {
        MemberReport? status = await DemoCluster.StatusAsync(from, token);
        ClusterMember? next = status?.Members.FirstOrDefault(member =>
            member is { Role: "voter", Missing: false } && member.Datacenter != from.Datacenter
        );
        if (next is null || status!.Role != ReplicaRoleText.Of(ReplicaRole.Leader))
        {
            return;
        }

        try
        {
            await from.CallAsync(
                (invoker, options) =>
                    new Upkeep.UpkeepClient(invoker).TransferLeadershipAsync(new() { Member = next.Id }, options),
                token,
                TimeSpan.FromSeconds(5)
            );
        }
        catch (LoomException)
        {
            // The caller checks again which node leads.
        }
    }
}
