using Loom.Raft.Consensus;
using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>
/// How a new member becomes a voter (E4): once it holds nearly all of the leader's log. Members that join together are
/// promoted together where they can be. From one voter to three, a stop at two would need both for every write.
/// A pure function of what the leader sees.
/// </summary>
internal static class Promotion
{
    /// <summary>So long a member that is ready waits for others that join with it, in ns.</summary>
    public const long Timeout = 30_000_000_000;

    /// <summary>What to propose now, or null.</summary>
    /// <param name="at">The configuration in force.</param>
    /// <param name="peers">What the leader knows of the other members.</param>
    /// <param name="lastIndex">The end of the leader's log.</param>
    /// <param name="readySince">Since when some joining member has been ready; none is: the present.</param>
    /// <param name="electionTimeout">A member that is unheard for so long is not promoted, in ns.</param>
    /// <param name="now">The time.</param>
    public static ProposedChange? Next(
        ConfigurationAt at,
        IReadOnlyList<PeerView> peers,
        long lastIndex,
        long readySince,
        long electionTimeout,
        long now
    )
    {
        Configuration current = at.Configuration;
        if (current.IsJoint)
        {
            return null;
        }

        MemberId[] joining = [.. current.Members.Where(m => m.Role == MemberRole.Joining).Select(m => m.Id)];
        MemberId[] ready = Allowed(current, [.. Ready(at, peers, lastIndex, electionTimeout, now)]);
        if (ready.Length == 0 || (ready.Length < joining.Length && IsEven(ready.Length) && now - readySince < Timeout))
        {
            return null;
        }

        string names = string.Join(", ", current.Members.Where(m => ready.Contains(m.Id)).Select(m => m.Name));
        return new ProposedChange(
            Promoted(current, ready),
            $"{names} {(ready.Length == 1 ? "has" : "have")} caught up and {(ready.Length == 1 ? "becomes a voter" : "become voters")}"
        );

        bool IsEven(int more) => (current.Voters.Count() + more) % 2 == 0;
    }

    /// <summary>Why a joining member does not become a voter by itself, for people; null: there is no such member.</summary>
    public static string? WhyHeldBack(Configuration current)
    {
        Member[] joining = [.. current.Members.Where(m => m is { Role: MemberRole.Joining, Datacenter.Length: > 0 })];
        return
            joining.ExceptBy(Allowed(current, [.. joining.Select(m => m.Id)]), m => m.Id).FirstOrDefault() is { } held
            ? $"{held.Label} gets no vote by itself: {QuorumSpread.Risk(held.Datacenter)}. Make it a standby with loom member demote, or promote it with --accept-risk."
            : null;
    }

    /// <summary>Those of the members whose votes leave each write in two datacenters (E10).</summary>
    private static MemberId[] Allowed(Configuration current, MemberId[] ready)
    {
        return ready.Length > 0 && QuorumSpread.LostTo(current, Promoted(current, ready)) is { } sole
            ? Allowed(current, [.. ready.Except([ready.Last(id => current.Find(id)!.Datacenter == sole)])])
            : ready;
    }

    private static Configuration Promoted(Configuration current, MemberId[] ready) =>
        current with
        {
            Members = [.. current.Members.Select(m => ready.Contains(m.Id) ? m with { Role = MemberRole.Voter } : m)],
        };

    /// <summary>
    /// Joining members that could vote now: heard, pinned to one data directory, named, and nearly up to date. Each
    /// knows that it is pinned, because before that it gives no vote (E1): made a voter too early, it could leave the
    /// cluster without a leader for ever.
    /// </summary>
    public static IEnumerable<MemberId> Ready(
        ConfigurationAt at,
        IReadOnlyList<PeerView> peers,
        long lastIndex,
        long electionTimeout,
        long now
    )
    {
        return at
            .Configuration.Members.Where(m => m is { Role: MemberRole.Joining, Incarnation: not 0, Name.Length: > 0 })
            .Select(m => m.Id)
            .Where(id =>
                peers.Any(peer =>
                    peer.Id == id
                    && peer.Replicating
                    && peer.Match + Replacement.CaughtUp >= lastIndex
                    && Knows(peer, at.Index)
                    && !peer.IsMissing
                    && now - peer.LastHeard < electionTimeout
                )
            );
    }

    /// <summary>Its disk holds the configuration in force.</summary>
    public static bool Knows(PeerView peer, long configuration)
    {
        return peer.Match >= configuration;
    }
}
