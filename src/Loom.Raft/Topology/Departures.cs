using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>What the leader tells a member that is about to stop. Values are on the wire: never renumber.</summary>
internal enum DepartureState : byte
{
    /// <summary>It should wait, and ask again.</summary>
    Waits = 0,

    /// <summary>It has no vote, and gets none from another member that stops.</summary>
    HasNoVote = 1,

    /// <summary>It keeps its vote, and no wait would change that.</summary>
    KeepsVote = 2,
}

/// <summary>
/// A voter that is about to stop gives its vote to a standby of its datacenter, and becomes a standby (E14). The leader
/// decides for all of them, so two never choose one standby. The delays of E7 do not apply: what may be lost stays the same.
/// A pure function of what the leader sees.
/// </summary>
/// <param name="settled">The configuration in force. It is committed, and not joint.</param>
/// <param name="members">What the leader sees of the members.</param>
/// <param name="stopping">Members of any role that have said that they stop.</param>
internal sealed class Departures(ConfigurationAt settled, MemberHealth members, IReadOnlyCollection<MemberId> stopping)
{
    private Configuration Current => settled.Configuration;

    /// <summary>The next vote to move, or null. The leader's own goes last, because that costs a transfer.</summary>
    /// <param name="waiting">Members that wait for the leader's response, and since when.</param>
    public ProposedChange? Next(IEnumerable<(MemberId Id, long AskedAt)> waiting) =>
        (
            from one in waiting
            let voter = Current.Find(one.Id)
            where voter is { Role: MemberRole.Voter }
            orderby voter.Id == members.Leader, voter.Id
            from heir in HeirsOf(voter)
            where WhyUnfit(heir, one.AskedAt) is null
            select new ProposedChange(Move(voter, heir).Wanted, $"{voter.Label} stops: {heir.Label} gets its vote.")
        ).FirstOrDefault();

    /// <summary>For a member for which <see cref="Next"/> has no move.</summary>
    public (DepartureState State, string Reason) Of(MemberId id, long askedAt)
    {
        if (Current.Find(id) is not { Role: MemberRole.Voter } voter)
        {
            return (DepartureState.HasNoVote, "");
        }

        string[] unfit = [.. HeirsOf(voter).Select(heir => $"{heir.Label} {WhyUnfit(heir, askedAt)}")];
        return unfit.Length == 0
            ? (DepartureState.KeepsVote, "its datacenter has no standby")
            : (DepartureState.Waits, $"no standby of its datacenter is in order: {string.Join(", ", unfit)}");
    }

    /// <summary>
    /// A member that waits for its own vote comes first. Members that name no datacenter stand in for each other, unless
    /// less could be lost then.
    /// </summary>
    private IEnumerable<Member> HeirsOf(Member voter) =>
        Current
            .Members.Where(standby =>
                standby.Role.IsStandby()
                && (
                    standby.Datacenter == voter.Datacenter
                    || (voter.NamesNoDatacenter && standby.NamesNoDatacenter && Move(voter, standby).IsHarmless)
                )
            )
            .OrderByDescending(standby => (standby.Role == MemberRole.Suspended, members.WellFor(standby.Id)));

    /// <summary>A standby that died a moment ago still counts as well. So it must have responded since the voter asked.</summary>
    private string? WhyUnfit(Member heir, long askedAt) =>
        stopping.Contains(heir.Id) ? "stops too"
        : heir.Incarnation == 0 ? "was never heard"
        : members.WhyUnfit(heir.Id, delay: 0) is { } why ? why
        : !members.Peers.Any(peer => peer.Id == heir.Id && Promotion.Knows(peer, settled.Index)) ? "is behind"
        : members.UnheardFor(heir.Id) >= members.Now - askedAt ? "has not responded yet"
        : null;

    /// <summary>A stand-in passes its mark on, so the autopilot can still take that vote back.</summary>
    private VoteMove Move(Member voter, Member heir)
    {
        VoteMove move = VoteMove.Of(Current, [voter], [heir]);
        return move with { Wanted = StandIns.Settle(Current, move.Wanted) };
    }
}
