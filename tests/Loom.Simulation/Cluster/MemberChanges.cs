using Loom.Raft;
using Loom.Raft.Quorums;
using Loom.Raft.Replica;
using Loom.Raft.Topology;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Cluster;

/// <summary>
/// Callers that change the members while everything else goes wrong: through any member, several steps at once, and
/// against each other. An operator goes with them: who has a place in the cluster gets an empty disk and comes for it.
/// </summary>
internal sealed class MemberChanges(SimCluster cluster, SimRandom random)
{
    private readonly HashSet<MemberId> removed = [];
    private readonly MembershipDraw draw = new(cluster, random.Split("draw"));
    private readonly SimRandom proofs = random.Split("proofs");
    private int open;
    private bool stopped;
    private long quietFrom;

    public bool AreOn => cluster.Swarm.ChangeEvery > 0;

    /// <summary>Every caller has its response.</summary>
    public bool AreAnswered => open == 0;

    public void Start()
    {
        if (AreOn)
        {
            Again();
            cluster.Scheduler.After(cluster.Swarm.ElectionTimeout, Attend);
        }
    }

    /// <summary>No new callers. What was asked for goes on.</summary>
    public void Stop() => stopped = true;

    /// <summary>
    /// Whether the disk of this member may be lost now: a majority of the members that vote, or may soon, keeps its own. Not
    /// while a change is under way, which may take others out.
    /// </summary>
    public bool MayLose(SimMember member)
    {
        if (open > 0 || cluster.Scheduler.Now < quietFrom || !cluster.Checker.IsSettled)
        {
            return false;
        }

        Configuration now = cluster.Checker.Membership.Newest.Configuration;
        return !MayVoteSoon(now, member) || (Lost(now) + 1 <= (now.Voters.Count() - 1) / 2 && CanCommit(now, member));
    }

    /// <summary>
    /// In a healed cluster a caller learns what became of its change: it is made, or it is refused with a reason. Where
    /// the change takes out the member that was asked, its end is the response.
    /// </summary>
    public void AskUntilDecided(SimMember member, Action decided)
    {
        if (proofs.Chance(0.3))
        {
            ProveOnceAllAreHeard(member, timeout: 3, decided);
        }
        else
        {
            AskUntilDecided(member, mustProve: false, decided);
        }
    }

    /// <summary>A member that pauses, or is behind, may count as missing. Then the change may lose less (E7).</summary>
    private void ProveOnceAllAreHeard(SimMember member, int timeout, Action decided)
    {
        bool isQuiet = cluster.Members.All(m =>
            m.IsUp && !m.Process.IsPaused && m.Applied + 3 >= cluster.Checker.HighestCommit
        );
        cluster.Scheduler.After(6 * cluster.Swarm.ElectionTimeout, () =>
        {
            if (isQuiet || timeout == 0)
            {
                AskUntilDecided(member, mustProve: isQuiet, decided);
            }
            else
            {
                ProveOnceAllAreHeard(member, timeout - 1, decided);
            }
        });
    }

    private void AskUntilDecided(SimMember member, bool mustProve, Action decided)
    {
        if (!member.IsUp)
        {
            cluster.Scheduler.After(cluster.Swarm.Heartbeat, () => AskUntilDecided(member, mustProve, decided));
            return;
        }

        MemberId id = member.Id;
        Configuration before = cluster.Checker.Membership.Newest.Configuration;
        MembershipChange change = draw.Next(before);
        change = mustProve ? change with { AcceptRisk = null } : change;
        Ask(member, change, 20 * cluster.Swarm.ElectionTimeout, completion =>
        {
            if (
                completion?.Outcome is { Succeeded: true } or { Refusal: not 0 }
                || cluster.Checker.Membership.Newest.Configuration.Find(id) is null
            )
            {
                if (completion is { Outcome: { Succeeded: true, Index: var index } } && mustProve)
                {
                    cluster.Checker.Membership.CheckTolerance(before, index);
                }

                decided();
            }
            else
            {
                cluster.Scheduler.After(cluster.Swarm.Heartbeat, () => AskUntilDecided(member, mustProve, decided));
            }
        });
    }

    private void Again() => cluster.Scheduler.After(random.Tail(cluster.Swarm.ChangeEvery), () =>
        {
            if (stopped)
            {
                return;
            }

            // Sometimes two callers want different things at once.
            int callers = random.Chance(0.25) ? 2 : 1;
            for (int i = 0; i < callers; i++)
            {
                AskSomewhere();
            }

            Again();
        });

    private void AskSomewhere()
    {
        SimMember member = random.Pick(cluster.Members);
        Configuration now = cluster.Checker.Membership.Newest.Configuration;
        MembershipChange change = draw.Next(now);
        if (member.IsUp && IsSensible(now, change))
        {
            Ask(member, change, random.Between(5, 150) * cluster.Swarm.Heartbeat, _ => { });
            if (random.Chance(0.4))
            {
                // The leader looked at the members before the change, and proposes something else after it.
                cluster.Nemesis.Configure(random);
            }

            if (random.Chance(0.5) && change.Steps.FirstOrDefault(s => s.Kind == MemberStepKind.Add) is { } added)
            {
                Undo(added.Id, timeout: 50);
            }
        }
    }

    /// <summary>
    /// Another caller removes a new member as soon as it is one: the first caller may not have its response yet.
    /// </summary>
    private void Undo(MemberId id, int timeout) =>
        cluster.Scheduler.After(random.Between(1, cluster.Swarm.Heartbeat / 5), () =>
        {
            Configuration now = cluster.Checker.Membership.Newest.Configuration;
            SimMember member = random.Pick(cluster.Members);
            MembershipChange change = new([MemberStep.Remove(id)]) { AcceptRisk = "it was a mistake" };
            if (now.Find(id) is null || !member.IsUp)
            {
                if (timeout > 0 && !stopped)
                {
                    Undo(id, timeout - 1);
                }
            }
            else if (Lost(now) == 0 || now.Find(id)!.Role != MemberRole.Voter)
            {
                Ask(member, change, 20 * cluster.Swarm.ElectionTimeout, _ => { });
            }
        });

    /// <summary>The response is null where the process ends before.</summary>
    private void Ask(SimMember member, MembershipChange change, long timeout, Action<MembershipCompletion?> answered)
    {
        open++;
        removed.UnionWith(change.Steps.Where(step => step.Kind == MemberStepKind.Remove).Select(step => step.Id));
        cluster.Coverage.Changes++;
        cluster.Checker.Membership.Asked(change);
        cluster.Checker.Datacenters.Asked(change);
        cluster.Trace.Add(member.Number, "is asked to change the members: {0} steps", change.Steps.Count);
        SimMember.Ticket ticket = member.ChangeMembers(change, timeout, completion =>
        {
            Ended(completion.Outcome is { Succeeded: true } or { Refusal: not 0 } or { Error: RaftErrorCode.NoQuorum });
            cluster.Trace.Add(
                member.Number,
                "answers the change: error {0}, refusal {1}, index {2}",
                (int)completion.Outcome.Error,
                (int)completion.Outcome.Refusal,
                completion.Outcome.Index
            );
            cluster.Coverage.ChangesDone += completion.Outcome.Succeeded ? 1 : 0;
            cluster.Coverage.GoalsChanged += completion.Outcome.Succeeded && change.Setting is not null ? 1 : 0;
            cluster.Coverage.ChangesRefused += completion.Outcome.Refusal != 0 ? 1 : 0;
            cluster.Checker.Membership.Answered(change, completion.Outcome);
            answered(completion);
        });
        ticket.OnProcessEnd = () =>
        {
            Ended(isKnown: false);
            answered(null);
        };
    }

    /// <summary>A change whose outcome is not known may still be under way to a leader.</summary>
    private void Ended(bool isKnown)
    {
        open--;
        if (!isKnown)
        {
            quietFrom = cluster.Scheduler.Now + (4 * cluster.Swarm.ElectionTimeout) + Ns.Second;
        }
    }

    /// <summary>
    /// Callers do not take healthy members out of a cluster that has lost disks, until the rest would be no majority.
    /// </summary>
    private bool IsSensible(Configuration now, MembershipChange change)
    {
        if (Lost(now) == 0)
        {
            return true;
        }

        return open == 0
            && change.Setting is null
            && cluster.Checker.IsSettled
            && new MembershipPlan(now, _ => true).Apply(change).Wanted is { } wanted
            && Lost(wanted) <= (wanted.Voters.Count() - 1) / 2;
    }

    /// <summary>Without the disks that are lost already, and without this one.</summary>
    private bool CanCommit(Configuration now, SimMember member)
    {
        CommitQuorum quorum = new(now);
        long[] alive = new long[quorum.Count];
        foreach (MemberId id in now.Voters.Union(now.OutgoingVoters))
        {
            SimMember voter = cluster.Members[cluster.NumberOf(id)];
            alive[quorum.PositionOf(id)] = voter == member || voter.IsSpoiled || voter.HasLostState ? 0 : 1;
        }

        return quorum.Reached(alive) >= 1;
    }

    private int Lost(Configuration now) =>
        cluster.Members.Count(m => (m.IsSpoiled || m.HasLostState) && MayVoteSoon(now, m));

    /// <summary>Under any of its ids. In a joint configuration a voter that is demoted or removed still votes.</summary>
    private bool MayVoteSoon(Configuration now, SimMember member) =>
        now.OutgoingVoters.Any(id => cluster.NumberOf(id) == member.Number)
        || now.Members.Any(m => m.Role != MemberRole.Standby && cluster.NumberOf(m.Id) == member.Number);

    /// <summary>It came for a place that no log has any more, and a former disk has its name. The leader tells it so.</summary>
    private bool IsItsPlaceGone(Configuration now, SimMember member) =>
        cluster.Checker.IsSettled
        && !now.IsJoint
        && now.Find(member.Id) is null
        && now.Members.Any(m => m.Name == member.Place.Name)
        && !member.HasIdOfItsOwn
        && member.Known.ClaimOf(member.Id) < 0;

    /// <summary>A caller has removed the newcomer, and not the member whose disk is gone. A removed member stays out.</summary>
    private bool IsRemovedBeforeItsPredecessor(Configuration now, SimMember member) =>
        removed.Contains(member.Id)
        && cluster.Checker.IsSettled
        && !now.IsJoint
        && now.Find(member.Id) is null
        && now.Members.Any(m => m.Name == member.Place.Name && m.Incarnation != 0);

    private void ReplaceDisk(SimMember machine)
    {
        machine.End(MemberEnd.Killed);
        machine.Replace();
        cluster.Scheduler.After(random.Tail(cluster.Swarm.ElectionTimeout), machine.Start);
    }

    /// <summary>The operator: a machine whose place is open, and that still runs with its former disk, gets another.</summary>
    private void Attend()
    {
        Configuration now = cluster.Checker.Membership.Newest.Configuration;
        foreach (Member place in now.Members.Where(m => m.Incarnation == 0 && !now.IsJoint))
        {
            SimMember machine = cluster.Members[cluster.NumberOf(place.Id)];
            if (machine.Id != place.Id && !machine.IsSeeking)
            {
                ReplaceDisk(machine);
            }
        }

        foreach (SimMember machine in cluster.Members.Where(m => m.IsUp && IsRemovedBeforeItsPredecessor(now, m)))
        {
            ReplaceDisk(machine);
        }

        foreach (
            SimMember late in cluster.Members.Where(m => m.IsUp && (m.HasLostItsPlace(now) || IsItsPlaceGone(now, m)))
        )
        {
            late.GiveUpItsPlace();
        }

        cluster.Scheduler.After(random.Between(1, 5) * cluster.Swarm.ElectionTimeout, Attend);
    }
}
