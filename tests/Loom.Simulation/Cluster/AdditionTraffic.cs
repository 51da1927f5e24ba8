using Loom.Simulation.Engine;
using Loom.Store;
using Loom.Store.Commands;
using Loom.Store.Model;

namespace Loom.Simulation.Cluster;

/// <summary>
/// Additions to one counter (X4), through any member or observer. None waits for the one before. Each amount is used
/// once, so it names its caller.
/// </summary>
internal sealed class AdditionTraffic(SimCluster cluster, SimRandom random)
{
    // The checker of watches reads four bytes of each value.
    private long nextAmount = 1000;

    public void Start()
    {
        if (cluster.Swarm.AddEvery > 0)
        {
            cluster.Scheduler.After(Pause(), Next);
        }
    }

    private void Next()
    {
        if (cluster.WorkloadEnded)
        {
            return;
        }

        ISimReplica? member =
            cluster.Swarm.Observers.Count > 0 && random.Chance(0.5)
                ? cluster.Observers.For(0, random)
                : random.Pick(cluster.Members);
        if (member is { IsUp: true })
        {
            long amount = nextAmount++;
            PutOperation add = new("N"u8.ToArray(), StoredNumber.Write(amount)) { Adds = true };
            member
                .Propose(
                    CommandWriter.Encode(new TransactionCommand(new Transaction([], [add], []))),
                    random.Between(2, 60) * cluster.Swarm.Heartbeat,
                    completion => cluster.ApplyLog.Sums.Completed(amount, completion)
                )
                .OnProcessEnd = static () => { };
        }

        cluster.Scheduler.After(Pause(), Next);
    }

    /// <summary>In the second phase what is asked for must be less than what can be done.</summary>
    private long Pause() =>
        random.Tail(cluster.Network.Calm ? 4 * cluster.Swarm.ElectionTimeout : cluster.Swarm.AddEvery);
}
