using Loom.Raft.Consensus;

namespace Loom.Raft.Topology;

/// <summary>The voter to which the leader should transfer leadership, with an explanation for the operator.</summary>
internal sealed record BetterLeader(MemberId Target, string Reason);

/// <summary>Decides whether another voter would be a better leader because of where it is (rule E8).</summary>
/// <remarks>
/// <para>Leadership moves for the first of these reasons that applies:</para>
/// <list type="bullet">
/// <item>Another voter hears a member that this leader does not hear.</item>
/// <item>Another voter is in a datacenter that comes earlier in the list of preferred datacenters.</item>
/// <item>There is no such list, and most writes come from the datacenter of another voter.</item>
/// </list>
/// <para>For the last two reasons, that voter must have been healthy for a while under this leader, which limits how
/// often leadership moves. The class reads no clock and does no I/O. The time comes from
/// <see cref="MemberHealth"/>.</para>
/// </remarks>
/// <param name="preferred">The preferred datacenters, the best first. If the list is empty, leadership follows the
/// writes.</param>
/// <param name="health">How long a voter must have been healthy before it is preferred, in nanoseconds.</param>
/// <param name="electionTimeout">The election timeout, in nanoseconds.</param>
/// <param name="members">The health of the members, as the leader sees it.</param>
internal sealed class LeaderPlacement(
    IReadOnlyList<string> preferred,
    long health,
    long electionTimeout,
    MemberHealth members
)
{
    private const long Second = 1_000_000_000;

    /// <summary>
    /// The number of failed attempts after which the backoff stops growing. The wait is then about an hour.
    /// </summary>
    private const int MostAttempts = 6;

    /// <summary>The period over which the writes of each datacenter are counted, in nanoseconds.</summary>
    public const long DemandWindow = 300 * Second;

    /// <summary>
    /// The minimum number of writes in one <see cref="DemandWindow"/> for which leadership follows the writes.
    /// </summary>
    public const long LeastWrites = 300;

    private readonly SortedDictionary<string, long> countedBefore = new(StringComparer.Ordinal);

    /// <summary>
    /// When each voter last reported that it does not hear another one, and whether it has done so repeatedly.
    /// </summary>
    private readonly SortedDictionary<(MemberId Reporter, MemberId Missed), (long At, bool IsRepeat)> missedAt = [];
    private long windowBegan = long.MinValue;
    private long movedAt = long.MinValue;
    private int attempts;
    private bool rests;

    /// <summary>
    /// The number of attempts in this term to transfer leadership to a voter that hears a lost member, and the earliest
    /// time of the next attempt.
    /// </summary>
    private (int Count, long NextAt) cutMoves = (0, long.MinValue);

    /// <summary>
    /// The preferred datacenters, the best first. They are a setting, and may change at any time (rule E13).
    /// </summary>
    public IReadOnlyList<string> Preferred { get; set; } = preferred;

    /// <summary>
    /// How long this leader must not have heard a member before it transfers leadership to a voter that does, in
    /// nanoseconds. If the member is dead, the others have missed three of its pings by then, and have reported that.
    /// If it is alive, its callers are not refused yet (rule N5).
    /// </summary>
    public long CutTimeout => 9 * electionTimeout / 4;

    /// <summary>
    /// How long a voter that has repeatedly lost a member must hear it again before it counts as a better leader. A
    /// member that loses packets is heard by each voter in turn, and leadership must not follow that. A single outage
    /// that has healed does not count as repeated.
    /// </summary>
    private long SteadyTime => 10 * electionTimeout;

    private long Wait => health << attempts;

    /// <summary>Forgets what was observed, because this member is not the leader.</summary>
    public void Forget()
    {
        rests = true;
        cutMoves = (0, long.MinValue);
        missedAt.Clear();
        countedBefore.Clear();
        windowBegan = long.MinValue;
    }

    /// <summary>
    /// Returns the voter to which leadership should be transferred now, or null. The leader calls it after each update
    /// of <see cref="MemberHealth"/>.
    /// </summary>
    /// <param name="current">The configuration in force. It is not joint.</param>
    /// <param name="connected">The members with which the leader has a connection, as one bit for each position in the
    /// configuration.</param>
    /// <param name="writes">How many writes have come from the callers of each member since this process
    /// started.</param>
    public BetterLeader? Tick(Configuration current, ulong connected, IReadOnlyDictionary<MemberId, long> writes)
    {
        long now = members.Now;
        NoteReturn(now);
        NoteMissed(current, now);
        string? busiest = Busiest(current, writes, now);

        // The callers of the lost member fail in the meantime. So only earlier failed attempts delay this move.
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
            // If this member still leads at the next call, the attempt has failed.
            movedAt = now;
            rests = true;
        }

        return better;
    }

    /// <summary>
    /// Updates the backoff when this member leads again, or still leads, after a transfer. If that is soon, the other
    /// member did not keep leadership, perhaps because its disk is slow or its settings differ. The next attempt then
    /// waits twice as long.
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
    /// Returns a voter that hears all members that this leader hears, and also a voter that this leader no longer
    /// hears, so that it would be a better leader. Returns null if there is none, because any other leader would lose a
    /// member too.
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
        // A suspended member that is back will soon get its vote again, perhaps from the very member that would lead.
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

    /// <summary>
    /// Returns the members that are healthy for this leader, as one bit for each position in the configuration.
    /// </summary>
    private ulong Heard(Configuration current)
    {
        ulong heard = 0;
        for (int i = 0; i < current.Members.Count; i++)
        {
            heard |= members.IsWell(current.Members[i].Id) ? 1UL << i : 0;
        }

        return heard;
    }

    /// <summary>
    /// Returns the rank of a datacenter as the leader's location, where smaller is better. One that is not preferred
    /// comes last.
    /// </summary>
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
        && !members.Peers.Any(peer => peer.Id == id && peer.Report?.HasSlowLinks(electionTimeout) == true)
        && current.Find(id) is { Role: MemberRole.Voter } voter
            ? voter
            : null;

    /// <summary>
    /// Returns the datacenter from which two thirds of the writes came in the window that has just ended. Returns null
    /// if there is none, or if the window is still running.
    /// </summary>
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
