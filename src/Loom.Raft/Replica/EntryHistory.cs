using Loom.Raft.Consensus;

namespace Loom.Raft.Replica;

/// <summary>
/// Records when the newest entries were appended, flushed, acknowledged and committed on this member, for reports on
/// where a write has spent its time.
/// </summary>
/// <remarks>
/// The host calls <see cref="Tick"/> after each step, and any thread may call <see cref="Of"/>. Consensus does not depend
/// on these times, and the simulator runs without them. The store counts a holder's silence from a flush (rule T8).
/// </remarks>
internal sealed class EntryHistory(MemberId self, RaftCore core, IRaftLog log)
{
    private const int MaxLeaders = 64;

    private readonly PositionHistory appended = StartAt(log, log.LastIndex);
    private readonly PositionHistory durable = StartAt(log, log.DurableIndex);
    private readonly PositionHistory committed = StartAt(log, core.Commit);
    private readonly HolderHistory holders = new(core, log);
    private readonly List<PeerView> peers = [];
    private (MemberId Leader, long Term) followed;

    // Both arrays are replaced and never changed, so that readers need no lock.
    private volatile (MemberId Id, PositionHistory Match)[] followers = [];
    private volatile (MemberId Id, long Term, long Found)[] leaders = [];

    /// <summary>
    /// Records up to which indexes the log has been appended, flushed, acknowledged and committed at this time. It
    /// allocates only when the leader or the members change.
    /// </summary>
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

    /// <summary>
    /// Returns the times at which an entry passed each stage on this member, as far as they are still known.
    /// </summary>
    public EntryTimes Of(long index, long term)
    {
        long? commit = committed.Reached(index, term);
        MemberId leader = default;
        long? found = null;
        foreach ((MemberId Id, long Term, long Found) known in leaders)
        {
            if (known.Term == term)
            {
                leader = known.Id;
            }

            if (known.Found <= commit)
            {
                found = known.Found;
            }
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

    /// <summary>Returns the term of an entry that is applied here, or 0 if the entry has left the log.</summary>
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
            // A new leader starts with a match of 0 for each member, which must not undo earlier acknowledgements.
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
