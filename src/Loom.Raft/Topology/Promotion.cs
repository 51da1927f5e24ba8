using Loom.Raft.Consensus;
using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>
/// Decides when the leader makes a joining member a voter, which is once it holds nearly all of the leader's log (rule
/// E4).
/// </summary>
/// <remarks>
/// Members that join together are promoted together if possible. A cluster that grows from one voter to three should
/// not stop at two, because it would then need both for every write. The result depends only on the arguments.
/// </remarks>
internal static class Promotion
{
    /// <summary>How long a member that is ready waits for the others that join with it, in nanoseconds.</summary>
    public const long Timeout = 30_000_000_000;

    /// <summary>
    /// Returns the change that makes joining members voters because they have caught up, or null if none is to be
    /// proposed now.
    /// </summary>
    /// <param name="at">The configuration in force.</param>
    /// <param name="peers">What the leader knows of the other members.</param>
    /// <param name="lastIndex">The last index of the leader's log.</param>
    /// <param name="readySince">The time since which some joining member has been ready, or the current time if none
    /// is.</param>
    /// <param name="electionTimeout">The election timeout, in nanoseconds. A member that has been silent for that long
    /// is not promoted.</param>
    /// <param name="now">The current time.</param>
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

    /// <summary>
    /// Returns a text for the operator that says why a joining member will not become a voter automatically, or null if
    /// there is no such member.
    /// </summary>
    public static string? WhyHeldBack(Configuration current)
    {
        Member[] joining = [.. current.Members.Where(m => m is { Role: MemberRole.Joining, Datacenter.Length: > 0 })];
        return
            joining.ExceptBy(Allowed(current, [.. joining.Select(m => m.Id)]), m => m.Id).FirstOrDefault() is { } held
            ? $"{held.Label} gets no vote by itself: {QuorumSpread.Risk(held.Datacenter)}. Make it a standby with loom member demote, or promote it with --accept-risk."
            : null;
    }

    /// <summary>
    /// Returns those of the caught-up joining members that can get a vote without letting one datacenter acknowledge
    /// writes alone (rule E10).
    /// </summary>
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
    /// Returns the joining members that could vote now: they are heard, pinned to one data directory, named, and nearly
    /// up to date. Each must also know that it is pinned, because until then it gives no vote (rule E1). A member that
    /// became a voter earlier could leave the cluster without a leader forever.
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

    /// <summary>Returns whether the peer has flushed the configuration entry at this index.</summary>
    public static bool Knows(PeerView peer, long configuration)
    {
        return peer.Match >= configuration;
    }
}
