using Loom.Core.Model;
using Loom.Raft.Proposals;
using Loom.Simulation.Engine;
using Loom.Store.Commands;

namespace Loom.Simulation.Cluster;

/// <summary>Additions to one counter (X4). Each amount is used once, so it names its caller.</summary>
internal sealed class AdditionTraffic(SimCluster cluster, SimRandom random)
    : Traffic(cluster, random, cluster.Swarm.AddEvery)
{
    // The checker of watches reads four bytes of each value.
    private long nextAmount = 1000;

    protected override (Command Command, Action<ProposalCompletion> Completed) Draw(ISimReplica member)
    {
        long amount = nextAmount++;
        PutOperation add = new("N"u8.ToArray(), StoredNumber.Write(amount)) { Adds = true };
        return (new TransactionCommand(new Transaction([], [add], [])), completion =>
            Cluster.ApplyLog.Sums.Completed(amount, completion)
        );
    }
}
