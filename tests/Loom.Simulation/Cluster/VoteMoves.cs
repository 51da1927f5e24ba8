using Loom.Raft;
using Loom.Raft.Consensus;
using Loom.Raft.Host;
using Loom.Simulation.Checkers;

namespace Loom.Simulation.Cluster;

/// <summary>
/// The autopilot of one process (E7), asked as Host/MembershipTasks asks it. Each process is started with it or
/// without, so leaders differ.
/// </summary>
internal sealed class VoteMoves
{
    private readonly SimMember member;
    private readonly MemberProcess process;
    private readonly AutopilotTask task;
    private readonly VoteChecker checker;

    public VoteMoves(SimMember member, MemberProcess process, bool isOn)
    {
        this.member = member;
        this.process = process;
        IsOn = isOn;
        Swarm swarm = member.Cluster.Swarm;
        task = new AutopilotTask(
            new RaftNodeOptions
            {
                AutopilotFailoverDelay = isOn ? TimeSpan.FromTicks(swarm.FailoverDelay / 100) : TimeSpan.Zero,
                AutopilotRemovalDelay = TimeSpan.Zero,
                ElectionTimeout = TimeSpan.FromTicks(swarm.ElectionTimeout / 100),
            }
        );
        checker = new VoteChecker(member.Cluster);
    }

    public bool IsOn { get; }

    /// <summary>After every step, whatever the role.</summary>
    public void Note()
    {
        if (process.Core.Role != RaftRole.Leader)
        {
            task.Rest();
            checker.Forget();
        }
    }

    /// <summary>What the leader should propose now, or null.</summary>
    public Configuration? Tick(IReadOnlyList<PeerView> peers)
    {
        RaftCore core = process.Core;
        (long last, long now) = (process.Log.LastIndex, process.Clock.Now);
        Configuration? wanted = task.Tick(core, peers, member.Id, last, now)?.Configuration;
        checker.Tick(core.Configuration, wanted, member, peers, now);
        if (wanted is not null)
        {
            member.Cluster.Coverage.VotesMoved++;
            member.Cluster.Trace.Add(member.Number, "moves a vote: {0} voters", wanted.Voters.Count());
        }

        return wanted;
    }
}
