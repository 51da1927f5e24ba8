using Loom.Raft.Consensus;

namespace Loom.Raft.Topology;

/// <summary>Who should lead instead, and why, in words for people.</summary>
internal sealed record BetterLeader(MemberId Target, string Reason);

/// <summary>
/// Where the leader should stand (E8). It moves to a voter that hears a member which this leader does not hear; else to
/// the first datacenter in an order of preference; else, where there is no order, to the datacenter that most writes
/// come from. A voter there must have been well for a while under this leader, so leadership does not move more often.
/// Pure: time comes with what the leader sees.
/// </summary>
/// <param name="preferred">Datacenters, the best first; empty: leadership follows the writes.</param>
/// <param name="health">A voter must have been well for so long before it is preferred, ns.</param>
/// <param name="electionTimeout">In ns.</param>
/// <param name="members">What the leader sees of the members.</param>
internal sealed class LeaderPlacement(
    IReadOnlyList<string> preferred,
    long health,
    long electionTimeout,
    MemberHealth members
)
{
    private const long Second = 1_000_000_000;

    /// <summary>After so many attempts that came to nothing the wait does not grow any more: about an hour.</summary>
    private const int MostAttempts = 6;

    /// <summary>Writes are counted over so long a time, in ns.</summary>
    public const long DemandWindow = 300 * Second;

    /// <summary>Fewer writes than this in a window are no demand.</summary>
    public const long LeastWrites = 300;

    private readonly SortedDictionary<string, long> countedBefore = new(StringComparer.Ordinal);

    /// <summary>When each voter last reported that it does not hear another one.</summary>
    private readonly SortedDictionary<(MemberId Reporter, MemberId Missed), (long At, bool IsRepeat)> missedAt = [];
    private long windowBegan = long.MinValue;
    private long movedAt = long.MinValue;
    private int attempts;
    private bool rests;

    /// <summary>The attempts of this term to move beyond a cut, and the earliest time of the next one.</summary>
    private (int Count, long NextAt) cutMoves = (0, long.MinValue);

    /// <summary>The setting may change (E13).</summary>
    public IReadOnlyList<string> Preferred { get; set; } = preferred;

    /// <summary>
    /// A member that this leader does not hear, and others do, must be unheard for so long, in ns. By then the others have
    /// missed three pings of a dead member, and have said so. And the callers of a live one are not yet refused (N5).
    /// </summary>
    public long CutTimeout => 9 * electionTimeout / 4;

    /// <summary>
    /// A member that loses packets is heard by each voter in turn. So a voter that has missed it repeatedly is no better,
    /// until it has heard it for this long. One cut that has healed does not count as that.
    /// </summary>
    private long SteadyTime => 10 * electionTimeout;

    private long Wait => health << attempts;

    /// <summary>This member does not lead.</summary>
    public void Forget()
    {
        (rests, cutMoves) = (true, (0, long.MinValue));
        missedAt.Clear();
        countedBefore.Clear();
        windowBegan = long.MinValue;
    }

    /// <summary>On the leader, after each look at the members.</summary>
    /// <param name="current">The configuration in force; it is not joint.</param>
    /// <param name="connected">The members that the leader has a connection with, as bits by position.</param>
    /// <param name="writes">How many writes have come from the callers of each member since this process began.</param>
    public BetterLeader? Tick(Configuration current, ulong connected, IReadOnlyDictionary<MemberId, long> writes)
    {
        long now = members.Now;
        NoteReturn(now);
        NoteMissed(current, now);
        string? busiest = Busiest(current, writes, now);

        // The callers of the lost member fail meanwhile. So only attempts that have failed delay this move.
        if (now >= cutMoves.NextAt && BeyondTheCut(current, connected) is { } beyond)
        {
            cutMoves = (Math.Min(cutMoves.Count + 1, MostAttempts), now + (CutTimeout << cutMoves.Count));
            return beyond;
        }

        if (attempts > 0 && now - movedAt < Wait)
        {
            return null;
        }

        BetterLeader? better = InBetterPlace(current, busiest);
        if (better is not null)
        {
            // Where this member still leads at the next look, the attempt came to nothing.
            (movedAt, rests) = (now, true);
        }

        return better;
    }

    /// <summary>
    /// The member that this one gave leadership to did not keep it: its disk may be slow, or its settings may differ.
    /// Each time the next attempt waits twice as long.
    /// </summary>
    private void NoteReturn(long now)
    {
        if (!rests)
        {
            return;
        }

        rests = false;
        bool cameBack = movedAt != long.MinValue && now - movedAt < 10 * Wait;
        attempts = cameBack ? Math.Min(attempts + 1, MostAttempts) : 0;
    }

    private void NoteMissed(Configuration current, long now)
    {
        foreach (PeerView peer in members.Peers)
        {
            if (peer.Hears == 0 || current.Find(peer.Id)?.Role != MemberRole.Voter)
            {
                continue;
            }

            for (int i = 0; i < current.Members.Count; i++)
            {
                if ((peer.Hears & (1UL << i)) == 0 && current.Members[i].Role == MemberRole.Voter)
                {
                    (MemberId, MemberId) link = (peer.Id, current.Members[i].Id);
                    bool isKnown =
                        missedAt.TryGetValue(link, out (long At, bool IsRepeat) before) && now - before.At < SteadyTime;
                    missedAt[link] = (now, isKnown && (before.IsRepeat || now - before.At > electionTimeout / 2));
                }
            }
        }
    }

    /// <summary>
    /// A voter that hears everything that this leader hears, and a member that this leader has lost. Where no such voter
    /// exists, another leader would lose a member, too.
    /// </summary>
    private BetterLeader? BeyondTheCut(Configuration current, ulong connected)
    {
        ulong heard = Heard(current);
        for (int i = 0; i < current.Members.Count; i++)
        {
            Member lost = current.Members[i];
            bool isCutOff = (connected & (1UL << i)) == 0 && members.UnheardFor(lost.Id) >= CutTimeout;
            if (lost.Role != MemberRole.Voter || !isCutOff)
            {
                continue;
            }

            ulong needed = heard | (1UL << i);
            foreach (PeerView peer in members.Peers)
            {
                bool isSteady =
                    !missedAt.TryGetValue((peer.Id, lost.Id), out (long At, bool IsRepeat) missed)
                    || members.Now - missed.At >= (missed.IsRepeat ? SteadyTime : CutTimeout);
                if (isSteady && (peer.Hears & needed) == needed && MayLead(current, peer.Id) is { } better)
                {
                    return new BetterLeader(better.Id, $"{better.Name} hears {lost.Name}, and this leader does not");
                }
            }
        }

        return null;
    }

    private BetterLeader? InBetterPlace(Configuration current, string? busiest)
    {
        // A member that is back gets its vote again soon, perhaps from the very member that would lead.
        if (current.Members.Any(m => m.Role == MemberRole.Suspended && members.IsWell(m.Id)))
        {
            return null;
        }

        ulong heard = Heard(current);
        string here = current.Find(members.Leader)?.Datacenter ?? "";
        int own = Rank(here, busiest);
        Member? best = current
            .Members.Where(m =>
                Rank(m.Datacenter, busiest) < own
                && members.WellFor(m.Id) >= Wait
                && members.Peers.Any(p => p.Id == m.Id && (p.Hears & heard) == heard)
                && MayLead(current, m.Id) is not null
            )
            .MinBy(m => Rank(m.Datacenter, busiest));
        return best is null ? null
            : Preferred.Count > 0
                ? new BetterLeader(best.Id, $"{best.Name} is in {best.Datacenter}, which is preferred to {here}")
            : new BetterLeader(best.Id, $"most writes come from {best.Datacenter}, where {best.Name} is");
    }

    /// <summary>The members that this leader hears, as bits by position.</summary>
    private ulong Heard(Configuration current)
    {
        ulong heard = 0;
        for (int i = 0; i < current.Members.Count; i++)
        {
            heard |= members.IsWell(current.Members[i].Id) ? 1UL << i : 0;
        }

        return heard;
    }

    /// <summary>Smaller is better. A datacenter that is not in the order comes last.</summary>
    private int Rank(string datacenter, string? busiest)
    {
        if (Preferred.Count == 0)
        {
            return datacenter == busiest ? 0 : 1;
        }

        for (int i = 0; i < Preferred.Count; i++)
        {
            if (Preferred[i] == datacenter)
            {
                return i;
            }
        }

        return Preferred.Count;
    }

    private Member? MayLead(Configuration current, MemberId id) =>
        id != members.Leader
        && members.IsWell(id)
        && members.UnheardFor(id) < electionTimeout
        && members.HasCaughtUp(id)
        && current.Find(id) is { Role: MemberRole.Voter } voter
            ? voter
            : null;

    /// <summary>The datacenter from which two thirds of the writes of a whole window came; null: none, or not yet.</summary>
    private string? Busiest(Configuration current, IReadOnlyDictionary<MemberId, long> writes, long now)
    {
        if (Preferred.Count > 0 || (windowBegan != long.MinValue && now - windowBegan < DemandWindow))
        {
            return null;
        }

        SortedDictionary<string, long> counted = new(StringComparer.Ordinal);
        foreach (Member member in current.Members)
        {
            counted[member.Datacenter] =
                counted.GetValueOrDefault(member.Datacenter) + writes.GetValueOrDefault(member.Id);
        }

        bool isWhole = windowBegan != long.MinValue;
        long total = counted.Sum(c => New(c.Key, c.Value));
        string? busiest =
            isWhole && total >= LeastWrites
                ? counted.Where(c => New(c.Key, c.Value) * 3 >= total * 2).Select(c => c.Key).FirstOrDefault()
                : null;
        countedBefore.Clear();
        foreach ((string datacenter, long count) in counted)
        {
            countedBefore[datacenter] = count;
        }

        windowBegan = now;
        return busiest;

        long New(string datacenter, long count) => count - countedBefore.GetValueOrDefault(datacenter);
    }
}
