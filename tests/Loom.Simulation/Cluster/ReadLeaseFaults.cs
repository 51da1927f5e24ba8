using Loom.Raft.Consensus;
using Loom.Raft.Replica;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Cluster;

/// <summary>
/// Faults that aim at read leases. Messages of one kind are held up for about a duration of a lease, and then the leader
/// is hit. Cuts of whole links seldom do that: they take promises, grants and appends away together.
/// </summary>
internal sealed class ReadLeaseFaults(SimCluster cluster)
{
    /// <summary>The kinds of messages that a fault delays together. Pinned seeds depend on their order.</summary>
    private static readonly Type[][] Kinds =
    [
        [typeof(Heartbeat)],
        [typeof(HeartbeatResponse)],
        [typeof(AppendRequest)],
        [typeof(TimeoutNow)],
        [typeof(ReadLeaseRequest)],
        [typeof(ReadLeaseGrant), typeof(ReadLeaseRecall)],
        [typeof(ReadLeaseReceipt), typeof(ReadLeaseRelease)],
    ];

    private readonly List<Hold> holds = [];

    /// <summary>How much later than usual this message leaves, ns.</summary>
    public long DelayOf(int from, int to, Message message)
    {
        _ = holds.RemoveAll(hold => hold.Until <= cluster.Scheduler.Now || cluster.Network.Calm);
        Hold? match = holds.Find(hold =>
            hold.Kinds.Contains(message.GetType())
            && (hold.Member == from || hold.Member == to)
            && (hold.News == News.Any || hold.News == NewsOf(message))
        );
        return match?.Delay ?? 0;
    }

    public void Begin(SimRandom random)
    {
        long duration = cluster.Swarm.ReadLeaseDuration;
        SimMember chosen = random.Pick(cluster.Members);
        for (int i = random.Below(3); i >= 0; i--)
        {
            Hold hold = new(
                random.Pick(Kinds),
                random.Chance(0.7) ? chosen.Number : Leader?.Number ?? chosen.Number,
                random.Pick([News.Any, News.Bad, News.Good]),
                random.Chance(0.5) ? random.Between(0, duration / 2) : random.Between(duration / 2, 3 * duration),
                cluster.Scheduler.Now + random.Between(duration / 4, 3 * duration)
            );
            cluster.Trace.Add(
                hold.Member,
                "has its messages {0} held up for {1} ms",
                Array.IndexOf(Kinds, hold.Kinds),
                hold.Delay / Ns.Millisecond
            );
            holds.Add(hold);
        }

        cluster.Scheduler.After(random.Between(0, 2 * duration), () => Strike(random, chosen));
    }

    private SimMember? Leader => cluster.Members.FirstOrDefault(m => m.IsLeader);

    private void Strike(SimRandom random, SimMember chosen)
    {
        if (cluster.Nemesis.HasStopped || Leader is not { } leader)
        {
            return;
        }

        switch (random.Below(4))
        {
            case 0:
                cluster.Post(leader.Number, new HandOver(chosen.Id));
                break;
            case 1:
                cluster.Nemesis.Configure(random);
                break;
            case 2:
                Separate(random, [leader, random.Pick(cluster.Members)]);
                break;
            default:
                Separate(random, [random.Pick(cluster.Members)]);
                SuspectLeader(leader);
                break;
        }
    }

    /// <summary>These members hear only each other for a while. Some of them hold leases.</summary>
    private void Separate(SimRandom random, SimMember[] side)
    {
        long duration = random.Between(1, 3) * Math.Max(cluster.Swarm.ReadLeaseDuration, cluster.Swarm.ElectionTimeout);
        foreach (SimMember one in side.Distinct())
        {
            foreach (SimMember other in cluster.Members.Except(side))
            {
                cluster.Nemesis.Cut(one.Number, other.Number, duration);
                cluster.Nemesis.Cut(other.Number, one.Number, duration);
            }
        }
    }

    /// <summary>All members suspect a live leader. Then only promises hold the voters back.</summary>
    private void SuspectLeader(SimMember leader)
    {
        leader.Process.Pause(cluster.Swarm.ElectionTimeout);
        foreach (SimMember member in cluster.Members.Where(m => m != leader))
        {
            cluster.Scheduler.After(cluster.Network.WideRoundTrip, () =>
                cluster.Post(member.Number, new PeerSilent(leader.Id))
            );
        }
    }

    private static News NewsOf(Message message) =>
        message
            is ReadLeaseRecall
                or ReadLeaseRelease
                or HeartbeatResponse { LacksState: true }
                or HeartbeatResponse { Round: 0 }
            ? News.Bad
            : News.Good;

    /// <summary>Whether a message refuses or ends something. A fault may delay only such messages, or only the others.</summary>
    private enum News
    {
        Any,
        Good,
        Bad,
    }

    private sealed record Hold(Type[] Kinds, int Member, News News, long Delay, long Until);
}
