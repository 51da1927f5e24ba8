using System.Text;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Simulation.Checkers;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Cluster;

/// <summary>The operator's setting for read leases, which changes under load, and the rule that each lease must keep.</summary>
internal sealed class ReadLeaseUse
{
    private readonly SimCluster cluster;
    private readonly EntryKeys keys = new();
    private long duration;
    private string prefixes = "";

    public ReadLeaseUse(SimCluster cluster, SimRandom random)
    {
        this.cluster = cluster;
        duration = cluster.Swarm.ReadLeaseDuration;
        if (cluster.Swarm.HasLeasedPrefixes)
        {
            prefixes = DrawPrefixes(random);
            cluster.Checker.EntrySeen = keys.Note;
        }
    }

    /// <summary>Turns leases off, on, or gives them another duration. In seeds with prefixes, it mostly changes those.</summary>
    public void Switch(SimRandom random)
    {
        if (cluster.Swarm.HasLeasedPrefixes && duration > 0 && random.Chance(0.8))
        {
            prefixes = random.Chance(0.25) ? "" : DrawPrefixes(random);
            cluster.Trace.Add(-1, "wants read leases for other prefixes");
            return;
        }

        duration = duration > 0 && random.Chance(0.5) ? 0 : cluster.Swarm.ReadLeaseDuration * random.Between(1, 4) / 2;
        cluster.Trace.Add(-1, "wants read leases of {0} ms", duration / Ns.Millisecond);
    }

    /// <summary>What the leader appends for the operator, or null.</summary>
    public Configuration? Next(Configuration now)
    {
        TimeSpan wanted = TimeSpan.FromMilliseconds(duration / Ns.Millisecond);
        string scope = wanted == TimeSpan.Zero ? "" : prefixes;
        bool differs = now.ReadLeaseDuration != wanted || now.ReadLeaseScope != scope;
        return !now.IsJoint && differs ? now.WithReadLeases(wanted, scope) : null;
    }

    /// <summary>
    /// After each step of any member. A reader could come at this moment to any member, also to one whose loop is
    /// paused. So no lease that is valid by its holder's clock may end below a committed entry (G4). A lease for prefixes
    /// may miss only entries that write none of them (G9).
    /// </summary>
    public void Check()
    {
        if (cluster.Swarm.ReadLeaseDuration == 0)
        {
            return;
        }

        bool isAnyBehind = false;
        foreach (SimMember member in cluster.Members)
        {
            if (member is { IsUp: true, Process.Lease.Published: { } lease } && member.Process.Clock.Now < lease.Until)
            {
                RequireFresh(member, lease);
                isAnyBehind |= lease.Index < cluster.Checker.HighestCommit;
            }
        }

        cluster.Coverage.StepsPastHolders += isAnyBehind ? 1 : 0;
    }

    /// <summary>
    /// Clients use a few neighbouring keys at a time. Most prefixes are single keys, so those neighbours are mixed. A
    /// prefix of ten keys lets a lease serve a range.
    /// </summary>
    private static string DrawPrefixes(SimRandom random)
    {
        List<string> drawn = [];
        for (int first = 0; first < 100; first += 10)
        {
            string[] ten =
            [
                .. Enumerable.Range(first, 10).Select(key => Encoding.ASCII.GetString(Workload.KeyBytes(key))),
            ];
            drawn.AddRange(random.Chance(0.2) ? [ten[0][..^1]] : ten.Where(_ => random.Chance(0.4)));
        }

        return string.Join(',', drawn);
    }

    private void RequireFresh(SimMember member, ReadLease lease)
    {
        for (long missed = lease.Index + 1; missed <= cluster.Checker.HighestCommit; missed++)
        {
            if (lease.Scope.Length == 0 || keys.Affects(missed, cluster.Checker.CommittedTerm(missed), lease.Scope))
            {
                throw new SimulationFailure(
                    "stale-lease",
                    $"the read lease of n{member.Number} from term {lease.Term} reaches {lease.Index} and lasts {lease.Until - member.Process.Clock.Now} ns more, but {missed} is committed"
                );
            }
        }
    }
}
