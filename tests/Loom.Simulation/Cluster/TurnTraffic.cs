using Loom.Simulation.Engine;

namespace Loom.Simulation.Cluster;

/// <summary>
/// Keeps a <see cref="TurnCaller"/> in each member's process, and checks that they make progress (X5). They run under
/// all faults of the first phase. In the healed cluster, one process after the other then pauses or restarts. The hot
/// key must not stand still while callers wait for it, and each caller must commit before the next fault.
/// </summary>
internal sealed class TurnTraffic(SimCluster cluster, SimRandom random)
{
    private const int Faults = 12;

    /// <summary>
    /// How often a caller may be told to wait while no caller commits, which is three seconds of waiting. Counting
    /// responses leaves out the time of an election.
    /// </summary>
    private const int MaxWaits = 12;

    private readonly Dictionary<int, TurnCaller> callers = [];
    private readonly Dictionary<int, int> waitsSinceCommit = [];
    private readonly HashSet<int> committed = [];
    private long lastTicket;
    private bool isDemanding;

    /// <summary>The callers rest while the cluster heals, because it must then get less work than it can do.</summary>
    public bool IsOn => isDemanding || !cluster.Network.Calm;

    public long NextTicket() => ++lastTicket;

    /// <summary>Gives each new process its caller, from now on.</summary>
    public void Start()
    {
        foreach (SimMember member in cluster.Members)
        {
            if (member.IsUp && callers.GetValueOrDefault(member.Number)?.Process != member.Process)
            {
                callers[member.Number] = new TurnCaller(this, member, random);
                callers[member.Number].Start();
            }
        }

        cluster.Scheduler.After(200 * Ns.Millisecond, Start);
    }

    public void Committed(SimMember member)
    {
        cluster.Trace.Add(member.Number, "updates the hot key");
        committed.Add(member.Number);
        waitsSinceCommit.Clear();
    }

    public void Waited(SimMember member)
    {
        if (!isDemanding)
        {
            return;
        }

        int waits = waitsSinceCommit.GetValueOrDefault(member.Number) + 1;
        waitsSinceCommit[member.Number] = waits;
        if (waits > MaxWaits)
        {
            throw new SimulationFailure(
                "turn-stall",
                $"n{member.Number} was told {waits} times to wait for its turn, and no caller has committed"
            );
        }
    }

    /// <param name="present">Returns the members of the newest configuration.</param>
    public void Demand(Func<List<SimMember>> present)
    {
        isDemanding = true;
        DemandCommits(present);
        for (int fault = 0; fault < Faults; fault++)
        {
            cluster.Scheduler.RunUntil(cluster.Scheduler.Now + random.Between(0, 300 * Ns.Millisecond));
            Disturb(random.Pick(present().FindAll(member => member.IsUp)));
            DemandCommits(present);
        }

        isDemanding = false;
    }

    /// <summary>A pause is about as long as the lifetime of a place, where replicas could disagree about its end.</summary>
    private void Disturb(SimMember member)
    {
        if (random.Chance(0.8))
        {
            member.Process.Pause(random.Between(600, 1200) * Ns.Millisecond);
        }
        else
        {
            member.End(MemberEnd.Killed);
            cluster.Scheduler.After(random.Between(0, Ns.Second), member.Start);
        }
    }

    private void DemandCommits(Func<List<SimMember>> present)
    {
        long bound = (80 * cluster.Swarm.ElectionTimeout) + (20 * Ns.Second);
        long until = cluster.Scheduler.Now + bound;
        committed.Clear();
        while (present().Find(member => member.MayVote && !committed.Contains(member.Number)) is { } waiting)
        {
            if (cluster.Scheduler.Now >= until)
            {
                throw new SimulationFailure(
                    "turn-starved",
                    $"n{waiting.Number} has not updated the hot key within {bound / Ns.Second} s"
                );
            }

            cluster.Scheduler.RunUntil(cluster.Scheduler.Now + (50 * Ns.Millisecond));
        }
    }
}
