using Loom.Raft.Consensus;

namespace Loom.Raft.Topology;

/// <summary>
/// How long each member has failed, or been well without a gap, as the leader of this term sees it (E12). What an earlier
/// leader saw is not known, so a new one waits anew.
/// </summary>
internal sealed class MemberHealth
{
    private readonly SortedDictionary<MemberId, long> since = [];
    private long lastIndex;

    /// <summary>The leader.</summary>
    public MemberId Leader { get; private set; }

    /// <summary>What it knows of the other members.</summary>
    public IReadOnlyList<PeerView> Peers { get; private set; } = [];

    /// <summary>The time of the last look.</summary>
    public long Now { get; private set; }

    /// <summary>This member does not lead.</summary>
    public void Forget() => since.Clear();

    /// <summary>Several times in an election timeout, on the leader.</summary>
    /// <param name="leader">The leader.</param>
    /// <param name="peers">What it knows of the other members.</param>
    /// <param name="end">The end of its log.</param>
    /// <param name="now">The time.</param>
    public void Tick(MemberId leader, IReadOnlyList<PeerView> peers, long end, long now)
    {
        (Leader, Peers, lastIndex, Now) = (leader, peers, end, now);
        foreach (MemberId gone in since.Keys.Where(id => !IsWell(id)).ToArray())
        {
            since.Remove(gone);
        }

        foreach (PeerView peer in peers)
        {
            if (IsWell(peer.Id))
            {
                since.TryAdd(peer.Id, now);
            }
        }
    }

    /// <summary>The leader can count on it, and its data can be served.</summary>
    public bool IsWell(MemberId id) => id == Leader || (Find(id) is { IsMissing: false } peer && HasData(peer));

    public long UnheardFor(MemberId id) => Find(id) is { } peer ? Now - peer.LastHeard : 0;

    /// <summary>For so long it has been unheard, or has flushed none of the entries that wait for it.</summary>
    public long FailedFor(MemberId id) =>
        Find(id) is { IsMissing: true } peer ? Math.Max(Now - peer.LastHeard, peer.StalledFor) : 0;

    /// <summary>Why a member cannot get a vote now; null: it can.</summary>
    /// <param name="id">The member.</param>
    /// <param name="delay">So long it must have been well, ns.</param>
    public string? WhyUnfit(MemberId id, long delay) =>
        !IsWell(id) ? "cannot be counted on"
        : WellFor(id) < delay ? "has been heard for a short time only"
        : !HasCaughtUp(id) ? "is behind"
        : null;

    /// <summary>Zero: it is not well now.</summary>
    public long WellFor(MemberId id) =>
        id == Leader ? long.MaxValue
        : since.TryGetValue(id, out long begin) ? Now - begin
        : 0;

    /// <summary>It lacks no more than what is replicated in the time that a change takes.</summary>
    public bool HasCaughtUp(MemberId id) =>
        id == Leader || (Find(id) is { Replicating: true } peer && peer.Match + Replacement.CaughtUp >= lastIndex);

    private static bool HasData(PeerView peer)
    {
        return peer is { Forgot: false, LacksState: false };
    }

    private PeerView? Find(MemberId id)
    {
        foreach (PeerView peer in Peers)
        {
            if (peer.Id == id)
            {
                return peer;
            }
        }

        return null;
    }
}
