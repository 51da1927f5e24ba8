using System.Text;
using Loom.Raft.Proposals;
using Loom.Simulation.Engine;
using Loom.Store.Commands;

namespace Loom.Simulation.Cluster;

/// <summary>
/// Leases of a few ids, through any member or observer: granted, renewed, revoked, and keys put with them. Any replica
/// says at any time that they shall end: a leader that was deposed, one that believes in another time.
/// Nobody waits for responses: what the entries do is checked where they are applied.
/// </summary>
internal sealed class LeaseTraffic(SimCluster cluster, SimRandom random)
    : Traffic(cluster, random, cluster.Swarm.LeaseEvery)
{
    private const int Leases = 3;
    private const int Keys = 4;

    protected override (Command Command, Action<ProposalCompletion> Completed) Draw(ISimReplica member) =>
        (DrawCommand(member), static _ => { });

    private Command DrawCommand(ISimReplica member) =>
        Random.Below(20) switch
        {
            < 5 => new LeaseGrantCommand(Id(), 1),
            < 6 => new LeaseRevokeCommand(Id()),
            < 7 => new LeaseRenewCommand(Ids()),
            < 13 => new PutCommand(
                new PutOperation(Encoding.ASCII.GetBytes($"L{Random.Below(Keys)}"), default)
                {
                    Lease = new LeaseId(Id()),
                }
            ),
            _ => new LeaseExpireCommand(member.Term, Ids()),
        };

    private long Id() => Random.Between(1, Leases);

    private long[] Ids() => [.. Enumerable.Range(1, Leases).Where(_ => Random.Chance(0.6)).Select(id => (long)id)];
}
