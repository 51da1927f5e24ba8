using Loom.Raft.Consensus;

namespace Loom.Raft.Replica;

/// <summary>
/// When the newest entries passed this member. The host lets it look at the replica after each step, and any thread may
/// ask. It only looks: no decision depends on it, and the simulator runs without it.
/// </summary>
internal sealed class EntryHistory(MemberId self, RaftCore core, IRaftLog log)
{
    private const int MaxLeaders = 64;

    private readonly PositionHistory appended = StartAt(log, log.LastIndex);
    private readonly PositionHistory durable = StartAt(log, log.DurableIndex);
    private readonly PositionHistory committed = StartAt(log, core.Commit);
    private readonly HolderHistory holders = new(core, log);
    private readonly List<PeerView> peers = [];
    private (MemberId Leader, long Term) followed;

    // Both are replaced, never changed: readers take no lock.
    private volatile (MemberId Id, PositionHistory Match)[] followers = [];
    private volatile (MemberId Id, long Term, long Found)[] leaders = [];

    /// <summary>Allocates only when the leader or the members change.</summary>
    public void Tick(long now)
    {
        if ((core.Leader, core.Term) != followed)
        {
            followed = (core.Leader, core.Term);
            if (!core.Leader.IsNone)
            {
                leaders = [.. leaders.TakeLast(MaxLeaders - 1), (core.Leader, core.Term, now)];
            }
        }

        appended.Note(log, log.LastIndex, now);
        durable.Note(log, log.DurableIndex, now);
        if (core.Role == RaftRole.Leader)
        {
            CheckFollowers(now);
        }

        holders.Tick(now);
        committed.Note(log, core.Commit, now);
    }

    public EntryTimes Of(long index, long term)
    {
        long? commit = committed.Reached(index, term);
        MemberId leader = default;
        long? found = null;
        foreach ((MemberId Id, long Term, long Found) known in leaders)
        {
            leader = known.Term == term ? known.Id : leader;
            found = known.Found <= commit ? known.Found : found;
        }

        Dictionary<ulong, long> acknowledged = [];
        foreach ((MemberId id, PositionHistory match) in leader == self ? followers : [])
        {
            if (match.Reached(index, term) is { } heard)
            {
                acknowledged[id.Value] = heard;
            }
        }

        return new EntryTimes
        {
            Leader = leader,
            LeaderFound = found,
            Appended = appended.Reached(index, term),
            Durable = durable.Reached(index, term),
            Committed = commit,
            Acknowledged = acknowledged,
            AwaitedHolder = leader == self && commit is { } at ? holders.Awaited(index, term, at) : null,
        };
    }

    /// <summary>The term of an entry that is applied here. 0: it has left the log.</summary>
    public long TermOfApplied(long index) => index >= log.BaseIndex && index <= log.LastIndex ? log.TermAt(index) : 0;

    private static PositionHistory StartAt(IRaftLog log, long index)
    {
        long inside = Math.Clamp(index, log.BaseIndex, log.LastIndex);
        return new PositionHistory(inside, log.TermAt(inside));
    }

    private void CheckFollowers(long now)
    {
        core.Peers(peers);
        if (!AreFollowersKnown())
        {
            followers = [.. peers.Select(peer => (peer.Id, MatchOf(peer.Id)))];
        }

        for (int i = 0; i < peers.Count; i++)
        {
            // A new leader knows no match yet. That takes back no earlier acknowledgement.
            if (peers[i].Match > 0)
            {
                followers[i].Match.Note(log, peers[i].Match, now);
            }
        }
    }

    private bool AreFollowersKnown()
    {
        bool same = followers.Length == peers.Count;
        for (int i = 0; same && i < peers.Count; i++)
        {
            same = followers[i].Id == peers[i].Id;
        }

        return same;
    }

    private PositionHistory MatchOf(MemberId id) =>
        Array.Find(followers, follower => follower.Id == id).Match ?? new PositionHistory(0, 0);
}
