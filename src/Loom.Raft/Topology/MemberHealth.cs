using Loom.Raft.Consensus;

namespace Loom.Raft.Topology;

/// <summary>
/// Tracks how long each member has been failing, or healthy without interruption, as the leader of this term sees it
/// (rule E12). A new leader does not know what the previous one saw, so all periods start again. Times are in
/// nanoseconds.
/// </summary>
internal sealed class MemberHealth
{
    private readonly SortedDictionary<MemberId, long> since = [];
    private long lastIndex;

    /// <summary>The id of the leader, which is this member.</summary>
    public MemberId Leader { get; private set; }

    /// <summary>What the leader knows of the other members.</summary>
    public IReadOnlyList<PeerView> Peers { get; private set; } = [];

    /// <summary>The time of the last <see cref="Tick"/>.</summary>
    public long Now { get; private set; }

    /// <summary>Forgets how long the members were healthy, because this member is not the leader.</summary>
    public void Forget() => since.Clear();

    /// <summary>
    /// Updates the health of all members. The leader calls it several times in each election timeout.
    /// </summary>
    /// <param name="leader">The leader's id.</param>
    /// <param name="peers">What the leader knows of the other members.</param>
    /// <param name="end">The last index of the leader's log.</param>
    /// <param name="now">The current time.</param>
    public void Tick(MemberId leader, IReadOnlyList<PeerView> peers, long end, long now)
    {
        Leader = leader;
        Peers = peers;
        lastIndex = end;
        Now = now;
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

    /// <summary>
    /// Returns whether a member is healthy: the leader can rely on it, and it has data that it can serve.
    /// </summary>
    public bool IsWell(MemberId id) => id == Leader || (Find(id) is { IsMissing: false } peer && HasData(peer));

    public long UnheardFor(MemberId id) => Find(id) is { } peer ? Now - peer.LastHeard : 0;

    /// <summary>
    /// Returns how long a member has been silent, or has flushed none of the entries that wait for it. It is zero if
    /// the member is not missing.
    /// </summary>
    public long FailedFor(MemberId id) =>
        Find(id) is { IsMissing: true } peer ? Math.Max(Now - peer.LastHeard, peer.StalledFor) : 0;

    /// <summary>Returns why a member cannot be given a vote now, or null if it can.</summary>
    /// <param name="id">The member's id.</param>
    /// <param name="delay">How long the member must have been healthy, in nanoseconds.</param>
    public string? WhyUnfit(MemberId id, long delay) =>
        !IsWell(id) ? "cannot be counted on"
        : WellFor(id) < delay ? "has been heard for a short time only"
        : !HasCaughtUp(id) ? "is behind"
        : null;

    /// <summary>
    /// Returns how long a member has been healthy without interruption, or zero if it is not healthy now.
    /// </summary>
    public long WellFor(MemberId id) =>
        id == Leader ? long.MaxValue
        : since.TryGetValue(id, out long begin) ? Now - begin
        : 0;

    /// <summary>
    /// Returns whether a member lacks no more entries than are replicated in the time that a change of the members
    /// takes.
    /// </summary>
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
