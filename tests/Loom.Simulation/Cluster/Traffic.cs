using Loom.Raft.Proposals;
using Loom.Simulation.Engine;
using Loom.Store.Commands;

namespace Loom.Simulation.Cluster;

/// <summary>Commands beside those of the clients, through any member or observer. None waits for the one before.</summary>
/// <param name="cluster">Where they go.</param>
/// <param name="random">Of this traffic alone.</param>
/// <param name="every">Mean time between two, ns. 0: there are none.</param>
internal abstract class Traffic(SimCluster cluster, SimRandom random, long every)
{
    protected SimCluster Cluster => cluster;

    protected SimRandom Random => random;

    public void Start()
    {
        if (every > 0)
        {
            cluster.Scheduler.After(Pause(), Next);
        }
    }

    /// <summary>The next command, and what checks its response.</summary>
    protected abstract (Command Command, Action<ProposalCompletion> Completed) Draw(ISimReplica member);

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
            (Command command, Action<ProposalCompletion> completed) = Draw(member);
            long timeout = random.Between(2, 60) * cluster.Swarm.Heartbeat;
            member.Propose(CommandWriter.Encode(command), timeout, completed).OnProcessEnd = static () => { };
        }

        cluster.Scheduler.After(Pause(), Next);
    }

    /// <summary>In the second phase what is asked for must be less than what can be done.</summary>
    private long Pause() => random.Tail(cluster.Network.Calm ? 4 * cluster.Swarm.ElectionTimeout : every);
}
