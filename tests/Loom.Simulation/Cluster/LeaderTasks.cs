using Loom.Raft;
using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Replica;
using Loom.Raft.Topology;

namespace Loom.Simulation.Cluster;

/// <summary>
/// What a leader's host does for the members (E1, E4), as Host/MembershipTasks does it: newcomers take their
/// predecessors' places, who has caught up becomes a voter, and who has come is pinned.
/// </summary>
internal sealed class LeaderTasks(SimMember member, MemberProcess process)
{
    private readonly SimCluster cluster = member.Cluster;
    private readonly RaftCore core = process.Core;
    private long readySince;

    public void Run(IReadOnlyList<PeerView> peers)
    {
        ConfigurationAt now = core.Configurations[^1];
        if (Next(now, peers) is { } change)
        {
            process.Post(new ConfigurationRequested(now, change));
        }
        else if (!now.Configuration.IsJoint && now.Index <= core.Commit)
        {
            NoticeWhole(now.Configuration, peers);
        }
    }

    private Configuration? Next(ConfigurationAt now, IReadOnlyList<PeerView> peers)
    {
        // Asked every time: it measures how long the others are heard.
        Configuration? advised = process.Votes?.Tick(peers);
        return Replace(now, peers)
            ?? Promote(now, peers)
            ?? advised
            ?? Improve(now.Configuration)
            ?? cluster.ReadLeases.Next(now.Configuration);
    }

    private Configuration? Replace(ConfigurationAt now, IReadOnlyList<PeerView> peers) =>
        Replacement
            .Next(
                now.Configuration,
                [
                    .. cluster
                        .Members.Where(IsNewcomer)
                        .Select(m => SimCluster.EntryOf(m) with { Role = MemberRole.Learner }),
                ],
                peers,
                member.Id,
                process.Log.LastIndex,
                5 * cluster.Swarm.ElectionTimeout,
                process.Clock.Now
            )
            ?.Configuration;

    private bool IsNewcomer(SimMember other) =>
        other != member
        && other.HasMoved
        && cluster.AreTogether(other, member)
        && core.Configuration.Find(other.Id) is null
        && other.Known.ClaimOf(other.Id) < 0
        && other.HasIdOfItsOwn;

    private Configuration? Promote(ConfigurationAt now, IReadOnlyList<PeerView> peers)
    {
        long election = cluster.Swarm.ElectionTimeout;
        if (!Promotion.Ready(now, peers, process.Log.LastIndex, election, process.Clock.Now).Any())
        {
            readySince = process.Clock.Now;
        }

        return Promotion
            .Next(now, peers, process.Log.LastIndex, readySince, election, process.Clock.Now)
            ?.Configuration;
    }

    private Configuration? Improve(Configuration now) =>
        process.Greeting is { } greeting ? greeting.Improved() : Pin(now);

    /// <summary>The first directory that comes for an open place is the member's, and names it.</summary>
    private Configuration? Pin(Configuration now)
    {
        Member[] members = [.. now.Members.Select(Pinned)];
        return now.IsJoint || members.SequenceEqual(now.Members) ? null : now with { Members = members };
    }

    private Member Pinned(Member entry)
    {
        SimMember machine = cluster.Members[cluster.NumberOf(entry.Id)];
        return entry.Incarnation == 0 && machine.Id == entry.Id && cluster.AreTogether(machine, member)
            ? entry with
            {
                Incarnation = machine.DataIncarnation,
                Name = machine.Place.Name,
                Datacenter = SimCluster.DatacenterOf(machine.Place),
            }
            : entry;
    }

    /// <summary>Who lost its disk and is alone under its name again has taken its place.</summary>
    private void NoticeWhole(Configuration now, IReadOnlyList<PeerView> peers)
    {
        foreach (PeerView peer in peers)
        {
            SimMember other = cluster.Members[cluster.NumberOf(peer.Id)];
            if (
                other is { IsSpoiled: true, HasMoved: true, IsSeeking: false, IsUp: true, MayVote: true }
                && other.Id == peer.Id
                && now.Find(peer.Id) is { Incarnation: not 0 }
                && now.Members.Count(m => cluster.NumberOf(m.Id) == other.Number) == 1
                && peer.Match >= core.Commit
            )
            {
                other.IsWhole();
            }
        }
    }
}
