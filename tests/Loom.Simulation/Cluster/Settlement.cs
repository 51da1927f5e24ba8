using Loom.Raft;
using Loom.Simulation.Checkers;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Cluster;

/// <summary>What a healed cluster does by itself, without callers: votes go back (E7), and the log says who is where.</summary>
internal sealed class Settlement(SimCluster cluster)
{
    private Configuration Newest => cluster.Checker.Membership.Newest.Configuration;

    public bool IsExpected => cluster.Swarm.FailoverDelay > 0 || cluster.Swarm.MoveEvery > 0;

    public void Demand()
    {
        if (cluster.Swarm.FailoverDelay > 0)
        {
            Await("votes-away", 60 * cluster.Swarm.FailoverDelay, AreVotesBack);
        }

        if (cluster.Swarm.MoveEvery > 0)
        {
            GreetAgain();
            cluster.Moves.FinishUpgrade();
            Await("not-written-down", 80 * cluster.Swarm.ElectionTimeout, () => cluster.Moves.AreWrittenDown(Newest));
        }
    }

    /// <summary>
    /// A member may have lost the entry with its address since it said where it is. The others learn that at the next
    /// greeting.
    /// </summary>
    private void GreetAgain()
    {
        for (int a = 0; a < cluster.Members.Count; a++)
        {
            for (int b = 0; b < a; b++)
            {
                cluster.ResetConnection(a, b);
            }
        }
    }

    private bool AreVotesBack() =>
        VoteChecker.AreVotesBack(cluster.Initial, Newest)
        && cluster.Members.All(m => Newest.Find(m.Id) is not null)
        && cluster.Checker.IsSettled;

    private void Await(string rule, long bound, Func<bool> done)
    {
        bound += 10 * Ns.Second;
        if (!cluster.Scheduler.RunUntil(cluster.Scheduler.Now + bound, done))
        {
            throw new SimulationFailure(
                rule,
                $"{bound / Ns.Second} s after everybody was healed, version {Newest.FeatureLevel} is in use, and the members are {MembershipChecker.Text(Newest)}, at {string.Join(' ', Newest.Members.Select(m => m.PeerUrls[0]))}"
            );
        }
    }
}
