using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>
/// What the leader tells a member that is about to stop. The numbers are sent between members, so never change them.
/// </summary>
internal enum DepartureState : byte
{
    /// <summary>The member's vote cannot be moved to a standby yet. It should wait, and ask again.</summary>
    Waits = 0,

    /// <summary>The member has no vote, and will not get one from another member that stops.</summary>
    HasNoVote = 1,

    /// <summary>The member keeps its vote, and waiting would not change that.</summary>
    KeepsVote = 2,
}

/// <summary>
/// Moves the vote of a voter that is about to stop to a standby of its datacenter, and makes the voter a standby. So a
/// deployment does not cost the cluster its quorum (rule E14).
/// </summary>
/// <remarks>
/// The leader decides for all stopping members, so two of them never choose the same standby. The delays of the
/// <see cref="Autopilot"/> do not apply, because the cluster survives the same failures as before. The result depends
/// only on the arguments.
/// </remarks>
/// <param name="settled">The configuration in force. It is committed, and not joint.</param>
/// <param name="members">The health of the members, as the leader sees it.</param>
/// <param name="stopping">The members of any role that have announced that they stop.</param>
internal sealed class Departures(ConfigurationAt settled, MemberHealth members, IReadOnlyCollection<MemberId> stopping)
{
    private Configuration Current => settled.Configuration;

    /// <summary>
    /// Returns the change of the configuration that moves the vote of the next stopping voter to a standby, or null if
    /// no vote can move now. The leader's own vote goes last, because that needs a transfer of leadership.
    /// </summary>
    /// <param name="waiting">The members that wait for the leader's response, each with the time at which it
    /// asked.</param>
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

    /// <summary>
    /// Returns what the leader tells a stopping member whose vote <see cref="Next"/> does not move: that it has no
    /// vote, keeps its vote, or should wait. The result includes the reason.
    /// </summary>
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
    /// Returns the standbys that could take this voter's vote, the best first. A suspended member, which waits for its
    /// own vote, comes first. Members that name no datacenter stand in for each other, unless the cluster would then
    /// survive fewer failures.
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

    /// <summary>
    /// Returns why a standby cannot take over the vote of a stopping voter now, or null if it can. A standby that died
    /// a moment ago still looks healthy, so it must have responded since the voter asked.
    /// </summary>
    private string? WhyUnfit(Member heir, long askedAt) =>
        stopping.Contains(heir.Id) ? "stops too"
        : heir.Incarnation == 0 ? "was never heard"
        : members.WhyUnfit(heir.Id, delay: 0) is { } why ? why
        : !members.Peers.Any(peer => peer.Id == heir.Id && Promotion.Knows(peer, settled.Index)) ? "is behind"
        : members.UnheardFor(heir.Id) >= members.Now - askedAt ? "has not responded yet"
        : null;

    /// <summary>
    /// Returns the change that gives the vote of <paramref name="voter"/> to the standby <paramref name="heir"/>. If
    /// the voter holds that vote only until a failure is over (a stand-in), the same goes for the heir, so that the
    /// autopilot can still take that vote back.
    /// </summary>
    private VoteMove Move(Member voter, Member heir)
    {
        VoteMove move = VoteMove.Of(Current, [voter], [heir]);
        return move with { Wanted = StandIns.Settle(Current, move.Wanted) };
    }
}
