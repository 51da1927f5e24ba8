using Loom.Raft;
using Loom.Raft.Replica;
using Loom.Raft.Topology;
using Loom.Simulation.Checkers;
using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;
using Loom.Simulation.History;

namespace Loom.Simulation;

/// <summary>
/// One seed, in two phases. Safety: anything fails, any number of members at once, and nothing wrong may be seen.
/// Liveness: a core (a quorum, or everybody) is healed and must converge and serve within a bounded time, or the seed
/// fails: without this phase a cluster that does nothing would pass. Then the rest is healed and everything that was
/// acknowledged is read back from every member.
/// </summary>
internal sealed class Simulation
{
    private const int SearchSteps = 40_000;
    private readonly ulong seed;
    private readonly SimCluster cluster;
    private readonly SimRandom random;
    private (int Decided, int Undecided) search;

    private Simulation(ulong seed, TextWriter? verbose, int fleet)
    {
        this.seed = seed;
        cluster = new SimCluster(seed, verbose, fleet);
        random = new SimRandom(seed).Split("phases");
    }

    /// <param name="seed">Decides everything.</param>
    /// <param name="verbose">Gets the trace.</param>
    /// <param name="fleet">Observers in place of the few that the seed draws; 0: those.</param>
    public static SeedReport Run(ulong seed, TextWriter? verbose = null, int fleet = 0)
    {
        Simulation simulation = new(seed, verbose, fleet);
        SimulationFailure? failure = null;
        try
        {
            simulation.Run();
            _ = FirstFlags.FirstFlagsModel.Run(seed);
        }
        catch (SimulationFailure seen)
        {
            failure = seen;
        }
        catch (Exception unexpected)
        {
            // An assertion or exception of the product ends the seed as a checker's finding does.
            failure = new SimulationFailure("exception", unexpected.ToString());
        }

        return simulation.Report(failure);
    }

    private void Run()
    {
        Swarm swarm = cluster.Swarm;
        cluster.Form();
        foreach (SimMember member in cluster.Members)
        {
            cluster.Scheduler.After(random.Between(0, swarm.ElectionTimeout), member.Start);
        }

        foreach (SimClient client in cluster.Clients)
        {
            client.Start();
        }

        cluster.Leases.Start();
        cluster.Additions.Start();
        cluster.Groups.Start();
        cluster.Observers.Start();
        TurnTraffic? turns = seed >= Swarm.FirstWithTurns ? new(cluster, new SimRandom(seed).Split("turns")) : null;
        turns?.Start();
        cluster.Scheduler.After(3 * swarm.ElectionTimeout, cluster.Nemesis.Start);
        cluster.Scheduler.After(3 * swarm.ElectionTimeout, cluster.Changes.Start);
        cluster.Scheduler.RunUntil(swarm.SafetyPhase);
        cluster.Nemesis.Stop();
        cluster.Changes.Stop();

        // Who has moved is in another configuration than the one that the seed began with, and who must be in a core is
        // not known from outside: then everybody is healed at once.
        // And the state that a member lost may be with one outside of the core alone: its disk was one fault, who is
        // cut off would be another.
        if (random.Chance(0.4) && AllAreComplete())
        {
            List<SimMember> core = DrawCore();
            cluster.Trace.Add(-1, "heals a core of {0}", core.Count);
            Heal(core);
            if (AllAreComplete())
            {
                CutOff([.. cluster.Members.Where(m => !core.Contains(m))], core);
                Demand(core, "the core");
                cluster.Observers.Demand("the core");
            }
        }

        cluster.Trace.Add(-1, "heals everybody");
        cluster.Moves.Mend();
        Heal(cluster.Members);
        if (cluster.Changes.AreOn)
        {
            DemandSettled();
        }
        else if (!cluster.VotesMove)
        {
            DemandWhole();
        }

        if (seed >= Swarm.FirstWithSlowDisks && seed / 10 % 4 == 0)
        {
            new SlowDisks(cluster, new SimRandom(seed).Split("slow disks")).Demand(Present());
        }

        cluster.Observers.Demand("everybody");
        Demand(Present(), "everybody");
        if (turns is not null)
        {
            turns.Demand(Present);
            Demand(Present(), "everybody");
        }

        if (seed >= Swarm.FirstWithNarrowLinks)
        {
            new NarrowLinks(cluster, new SimRandom(seed).Split("narrow links")).Demand(Present());
            Demand(Present(), "everybody");
        }

        Settlement settlement = new(cluster);
        if (settlement.IsExpected)
        {
            settlement.Demand();
            DemandConverged(Present(), "everybody");
        }

        if (swarm.DamageRecordsEvery > 0)
        {
            new RecordDamage(cluster).DemandRepaired();
        }

        CheckHistory();
    }

    /// <summary>Whom the newest committed configuration holds. The others go on trying, and must not disturb.</summary>
    private List<SimMember> Present() =>
        [.. cluster.Members.Where(m => cluster.Checker.Membership.Newest.Configuration.Find(m.Id) is not null)];

    /// <summary>
    /// Every caller knows what became of its change, who was added has come, and another change is decided (E4).
    /// </summary>
    private void DemandSettled()
    {
        long bound = (80 * cluster.Swarm.ElectionTimeout) + (10 * Ns.Second);
        AwaitSettled(bound);
        SimMember member = random.Pick(Present());
        bool decided = false;
        cluster.Changes.AskUntilDecided(member, () => decided = true);
        if (!cluster.Scheduler.RunUntil(cluster.Scheduler.Now + bound, () => decided))
        {
            throw new SimulationFailure(
                "change-undecided",
                $"{bound / Ns.Second} s after everybody was healed, no change of the members through n{member.Number} was made or refused"
            );
        }

        AwaitSettled(bound);
    }

    private void AwaitSettled(long bound)
    {
        if (
            !cluster.Scheduler.RunUntil(cluster.Scheduler.Now + bound, IsSettled)
            && !(
                HasLostLearner()
                && cluster.Scheduler.RunUntil(cluster.Scheduler.Now + (2 * Replacement.LearnerTimeout), IsSettled)
            )
            && !(
                JoinIntoOneQuorum()
                && cluster.Scheduler.RunUntil(cluster.Scheduler.Now + (2 * Promotion.Timeout), IsSettled)
            )
            && !IsSettledWithoutWorkload(bound)
        )
        {
            throw new SimulationFailure(
                "not-settled",
                $"{bound / Ns.Second} s after everybody was healed, the members are {MembershipChecker.Text(cluster.Checker.Membership.Newest.Configuration)}; "
                    + string.Join(
                        "; ",
                        cluster
                            .Members.Where(m => m.IsUp)
                            .Select(m =>
                                $"n{m.Number} ({m.Id}) goes by {MembershipChecker.Text(m.Process.Core.Configuration)}"
                            )
                    )
            );
        }
    }

    /// <summary>
    /// With a narrow window, a sole voter can take writes faster than a new member gets them. So the clients stop,
    /// and the member gets the time that its window needs for the entries that it lacks.
    /// </summary>
    private bool IsSettledWithoutWorkload(long bound)
    {
        if (!cluster.Swarm.HasNarrowWindow || cluster.Checker.Membership.Newest.Configuration.Voters.Count() > 1)
        {
            return false;
        }

        cluster.WorkloadEnded = true;
        return cluster.Scheduler.RunUntil(cluster.Scheduler.Now + bound + Present().Max(LeastCatchUp), IsSettled);
    }

    /// <summary>
    /// A learner whose disk is gone, beside the member of its name. The leader removes it after a minute of its own clock,
    /// which may run at little more than half the speed.
    /// </summary>
    private bool HasLostLearner()
    {
        Configuration now = cluster.Checker.Membership.Newest.Configuration;
        return now.Members.Any(m =>
            m.Role == MemberRole.Learner
            && cluster.Members[cluster.NumberOf(m.Id)].Id is var running
            && running != m.Id
            && now.Find(running)?.Name == m.Name
        );
    }

    /// <summary>
    /// The votes of all joining members together would let one datacenter acknowledge writes alone (E10). The first of them
    /// waits for the others, for half a minute of the leader's clock.
    /// </summary>
    private bool JoinIntoOneQuorum()
    {
        Configuration now = cluster.Checker.Membership.Newest.Configuration;
        Member[] joining = [.. now.Members.Where(m => m.Role == MemberRole.Joining)];
        return DatacenterChecker.NeedsTwo(now) && !DatacenterChecker.NeedsTwo(VoteMove.Of(now, [], joining).Wanted);
    }

    private bool IsSettled()
    {
        Configuration now = cluster.Checker.Membership.Newest.Configuration;
        return cluster.Changes.AreAnswered
            && cluster.Checker.IsSettled
            && !now.IsJoint
            && now.Members.All(m =>
                (m.Role != MemberRole.Joining || IsHeldBack(now, m))
                && cluster.Members[cluster.NumberOf(m.Id)] is { IsUp: true } machine
                && machine.Id == m.Id
                && machine.DataIncarnation == m.Incarnation
            );
    }

    /// <summary>Its vote would let its datacenter acknowledge writes alone, so it waits for an operator (E10).</summary>
    private static bool IsHeldBack(Configuration now, Member joining) =>
        DatacenterChecker.NeedsTwo(now) && !DatacenterChecker.NeedsTwo(VoteMove.Of(now, [], [joining]).Wanted);

    /// <summary>A disk was replaced; its damage may show only when the member is started.</summary>
    private bool AnyMoved() => cluster.Members.Any(m => m.HasMoved);

    private bool AllAreComplete() =>
        !cluster.VotesMove
        && cluster.Swarm is { MoveEvery: 0, DamageRecordsEvery: 0, DamageEntriesEvery: 0 }
        && !AnyMoved()
        && !cluster.Members.Any(m => m.HasLostState);

    /// <summary>
    /// Whoever lost its disk has its old role under its new id, its old id is gone, and nobody helped (E1).
    /// </summary>
    private void DemandWhole()
    {
        long bound = (80 * cluster.Swarm.ElectionTimeout) + (10 * Ns.Second);
        bool Whole() =>
            cluster.Members.FirstOrDefault(m => m.IsLeader) is { } leader
            && leader.Process.Core.Configuration is { IsJoint: false } now
            && now.Members.Count == cluster.Members.Count
            && cluster.Members.All(m => now.Find(m.Id)?.Role == m.Place.Role);
        if (AnyMoved() && !cluster.Scheduler.RunUntil(cluster.Scheduler.Now + bound, Whole))
        {
            throw new SimulationFailure(
                "not-whole",
                $"{bound / Ns.Second} s after everybody was healed, not every member is back in its place"
            );
        }
    }

    /// <summary>
    /// A random set of members that can commit, by voters alone; what refuses for good cannot be in it.
    /// </summary>
    private List<SimMember> DrawCore()
    {
        List<SimMember> voters = [.. cluster.Members.Where(m => m.IsVoter && m.MayVote)];
        random.Shuffle(voters);
        List<SimMember> core = [];
        foreach (SimMember voter in voters)
        {
            if (
                core.Count <= cluster.Swarm.Voters / 2
                || (
                    cluster.Swarm.Goal == PlacementGoal.TwoDatacenters
                    && core.Select(m => m.Place.Datacenter).Distinct().Count() < 2
                )
            )
            {
                core.Add(voter);
            }
        }

        core.AddRange(cluster.Members.Where(m => !m.IsVoter && random.Chance(0.5)));
        return core;
    }

    private void CutOff(List<SimMember> others, List<SimMember> core)
    {
        if (others.Count > 0 && random.Chance(0.3) && cluster.Members.FirstOrDefault(m => m.IsLeader) is { } leader)
        {
            // A hand-over under way to somebody who will not take it must end by itself (E6).
            leader.Process.Post(
                new TransferRequested(
                    new TransferRequest(
                        random.Pick(others).Id,
                        leader.Process.Clock.Now + cluster.Swarm.ElectionTimeout,
                        null
                    )
                )
            );
            cluster.Scheduler.RunUntil(cluster.Scheduler.Now + Ns.Millisecond);
        }

        int kind = random.Below(3);
        foreach (SimMember other in others)
        {
            if (kind == 0)
            {
                other.End(MemberEnd.Killed);
                continue;
            }

            // Kind 2: it is still heard, but hears nothing; if it leads, it must notice that it leads nobody (E2).
            foreach (SimMember member in core)
            {
                cluster.Network.Cut(member.Number, other.Number);
                if (kind == 1)
                {
                    cluster.Network.Cut(other.Number, member.Number);
                }
            }
        }
    }

    private void Heal(IReadOnlyList<SimMember> members)
    {
        cluster.Network.Calm = true;
        cluster.Network.HealAll();
        foreach (SimMember member in members)
        {
            member.Disk.Fault = null;
            member.Disk.CrashAfter(long.MaxValue);
            if (member is { IsUp: true, Process.Votes.IsOn: false })
            {
                member.End(MemberEnd.Killed);
            }

            member.Start();
        }
    }

    /// <summary>
    /// A write through each of them within a bounded time, then the same state everywhere among them.
    /// </summary>
    private void Demand(List<SimMember> members, string whom)
    {
        // Who got past the handshake with an empty disk is no member that anybody counts on.
        members.RemoveAll(m => !m.MayVote);
        foreach (SimMember member in members.ToArray())
        {
            long bound = (80 * cluster.Swarm.ElectionTimeout) + (10 * Ns.Second) + LeastCatchUp(member);
            Progress progress = new(cluster, member, 1000 + member.Number);
            progress.Start();
            if (!cluster.Scheduler.RunUntil(cluster.Scheduler.Now + bound, () => progress.IsDone))
            {
                // A change whose caller gave up waiting may still be made after all others, and remove this member.
                if (cluster.Changes.AreOn && !Present().Contains(member))
                {
                    members.Remove(member);
                    continue;
                }

                throw new SimulationFailure(
                    "no-liveness",
                    $"no write through n{member.Number} was acknowledged within {bound / Ns.Second} s after {whom} was healed: {progress.Last}"
                );
            }
        }

        if (whom == "everybody")
        {
            cluster.WorkloadEnded = true;
        }

        DemandConverged(members, whom);
    }

    /// <summary>
    /// An append may carry only one entry. Then a round trip brings a member as many entries as the window has appends.
    /// A sole voter waits for no member, so it can be thousands of entries ahead.
    /// </summary>
    private long LeastCatchUp(SimMember member)
    {
        long missing = cluster.Checker.HighestCommit - (member.IsUp ? member.Applied : 0);
        return cluster.Swarm.HasNarrowWindow
            ? missing * cluster.Network.WideRoundTrip / cluster.Swarm.InflightMessages
            : 0;
    }

    private void DemandConverged(List<SimMember> members, string whom)
    {
        long bound = (80 * cluster.Swarm.ElectionTimeout) + (10 * Ns.Second);
        bool Converged() =>
            (!cluster.WorkloadEnded || cluster.Clients.All(c => c.IsIdle))
            && members.All(m =>
                m.IsUp
                && m.Applied == members[0].Applied
                && m.ApplyHash == members[0].ApplyHash
                && (!cluster.WorkloadEnded || m.Applied == cluster.Checker.HighestCommit)
            )
            && cluster.Observers.HaveCaughtUp();

        // As in Demand, a late change may have removed one of them.
        bool ConvergedWithoutRemoved() =>
            cluster.Changes.AreOn && members.RemoveAll(m => !Present().Contains(m)) > 0 && Converged();
        if (
            cluster.WorkloadEnded
            && !cluster.Scheduler.RunUntil(cluster.Scheduler.Now + bound, Converged)
            && !ConvergedWithoutRemoved()
        )
        {
            throw new SimulationFailure(
                "no-liveness",
                $"{whom} did not converge within {bound / Ns.Second} s: applied {string.Join(", ", members.Select(m => $"n{m.Number}:{(m.IsUp ? m.Applied : -1)}"))} of {cluster.Checker.HighestCommit}, "
                    + $"{cluster.Clients.Count(c => !c.IsIdle)} clients wait{cluster.Observers.Behind()}"
            );
        }
    }

    private void CheckHistory()
    {
        // A member may have got its place only after the others were awaited.
        List<SimMember> readers = [.. Present().Where(m => m.IsUp && m.MayVote)];
        DemandConverged(readers, "the last readers");
        foreach (SimMember member in readers)
        {
            // A final read of everything, which the checks below check like any other.
            ClientOperation read = cluster.History.Add(cluster.Workload.ReadAll(2000 + member.Number, member));
            cluster.Workload.Read(member, read);
            (read.Status, read.Return) = (OperationStatus.Acknowledged, cluster.Scheduler.Now);
        }

        SimMember witness = readers[0];
        List<RevisionRecord> revisions = Revisions(witness);
        HashSet<long> others =
        [
            .. cluster.ApplyLog.Leases.Revisions,
            .. cluster.ApplyLog.Sums.Revisions,
            .. cluster.ApplyLog.Groups.Revisions,
            .. cluster.ApplyLog.TurnRevisions,
        ];
        cluster.ApplyLog.Groups.CheckState(witness.Range);
        RevisionChecker.Check(cluster.History.Operations, revisions, others);
        foreach (SimMember member in readers)
        {
            member.Process.Machine.FinishWatches();
        }

        cluster.Observers.CheckStates(witness);
        cluster.Watches.CheckHistory(revisions);
        search = SearchChecker.Check(cluster.History.Operations, SearchSteps);
    }

    /// <summary>All revisions from 2 on, read back one by one from a member's history.</summary>
    private List<RevisionRecord> Revisions(SimMember member)
    {
        KeyRange all = new(Workload.KeyBytes(0), Workload.KeyBytes(cluster.Workload.Keys + 1));
        long last = member.Range(new RangeQuery(all) { CountOnly = true }).Revision.Number;
        List<RevisionRecord> revisions = [];
        Dictionary<int, long> alive = [];
        for (long revision = 2; revision <= last; revision++)
        {
            List<Effect> effects = [];
            Dictionary<int, long> now = [];
            foreach (KeyValue pair in member.Range(new RangeQuery(all) { Revision = new Revision(revision) }).KeyValues)
            {
                int key = Workload.KeyOf(pair.Key.Span);
                now[key] = pair.ModRevision.Number;
                if (pair.ModRevision.Number == revision)
                {
                    effects.Add(new(key, Workload.ValueOf(pair.Value.Span)));
                }
            }

            effects.AddRange(alive.Keys.Where(k => !now.ContainsKey(k)).Select(k => new Effect(k, 0)));
            alive = now;
            revisions.Add(new(revision, effects));
        }

        return revisions;
    }

    private SeedReport Report(SimulationFailure? failure)
    {
        (cluster.Coverage.LeasesEnded, cluster.Coverage.LeasesSpared) = (
            cluster.ApplyLog.Leases.Ended,
            cluster.ApplyLog.Leases.TooEarly
        );
        cluster.Coverage.Additions = cluster.ApplyLog.Sums.Revisions.Count;
        cluster.Coverage.Grouped = cluster.ApplyLog.Groups.Revisions.Count;
        cluster.Coverage.PartialGroups = cluster.ApplyLog.Groups.Partial;
        cluster.Coverage.Observers.FencedWrites = cluster.ApplyLog.Leases.Fenced;
        return new()
        {
            Seed = seed,
            Failure = failure,
            TraceHash = cluster.Trace.Hash,
            SimulatedSeconds = cluster.Scheduler.Now / (double)Ns.Second,
            Steps = cluster.Scheduler.Steps,
            Operations = cluster.History.Operations.Count,
            Acknowledged = cluster.History.Operations.Count(o => o.Status == OperationStatus.Acknowledged),
            Unknown = cluster.History.Operations.Count(o => o.Status == OperationStatus.Unknown),
            NotApplied = cluster.History.Operations.Count(o => o.Status == OperationStatus.NotApplied),
            Elections = cluster.Checker.Elections,
            Conflicts = cluster.Checker.Conflicts,
            Counted = cluster.Checker.Counted,
            SearchDecided = search.Decided,
            SearchUndecided = search.Undecided,
            Coverage = cluster.Coverage,
            LastLines = failure is null ? [] : [.. cluster.Trace.LastLines(40)],
        };
    }
}
