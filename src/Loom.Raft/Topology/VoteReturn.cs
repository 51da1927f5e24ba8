using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>
/// Undoes what the <see cref="Autopilot"/> did after a failure, once all voters are healthy: suspended members get
/// their votes back, and stand-ins become standbys again (rule E7). The result depends only on the arguments.
/// </summary>
/// <param name="shortDelay">How long a member must have been healthy before it may get a vote, in nanoseconds.</param>
/// <param name="members">The health of the members, as the leader sees it.</param>
internal sealed class VoteReturn(long shortDelay, MemberHealth members)
{
    /// <summary>
    /// How long a datacenter must have been healthy before votes return only to restore the original layout, in
    /// nanoseconds.
    /// </summary>
    public long Delay { get; } = 10 * shortDelay;

    /// <summary>Returns how many stand-ins there are beyond those that hold the vote of a suspended member.</summary>
    public static int AdditionalVotes(Configuration current) =>
        current.Members.Count(m => m.IsStandIn) - current.Members.Count(m => m.Role == MemberRole.Suspended);

    /// <summary>
    /// Returns the next change that undoes a move of votes after a failure is over, or advice that says what this
    /// change is waiting for. Returns null if no vote can return now.
    /// </summary>
    public AutopilotAdvice? Next(Configuration current)
    {
        return VotersOf(current).All(m => members.IsWell(m.Id))
            ? RestoreDatacenter(current) ?? GiveBack(current) ?? EndLoan(current)
            : null;
    }

    /// <summary>
    /// Returns a change that gives a vote to any member of a datacenter that has lost its vote, if the cluster can then
    /// lose more datacenters. The cluster is at risk until then, so this does not wait for the long
    /// <see cref="Delay"/>.
    /// </summary>
    private AutopilotAdvice? RestoreDatacenter(Configuration current)
    {
        IEnumerable<Member> candidates = current
            .Members.Where(m =>
                m.Role.IsStandby()
                && !VoteMove.HasVoter(current, m.Datacenter)
                && current.Members.Any(other => other.Role == MemberRole.Suspended && other.Datacenter == m.Datacenter)
                && members.WhyUnfit(m.Id, shortDelay) is null
            )
            .OrderBy(m => m.Role != MemberRole.Suspended)
            .DistinctBy(m => m.Datacenter);
        return candidates
            .Select(member => Return(current, member))
            .Where(move =>
                move.IsSafe && PlacementProof.Of(move.Wanted).AnyDatacenters > PlacementProof.Of(current).AnyDatacenters
            )
            .Select(move => new AutopilotAdvice(
                move.Wanted,
                $"Datacenter {move.Promoted[0].Datacenter} is back: {move.Promoted[0].Name} gets a vote{AndStandby(move)}."
            ))
            .FirstOrDefault();
    }

    private AutopilotAdvice? GiveBack(Configuration current)
    {
        Member? back = current
            .Members.Where(m => m.Role == MemberRole.Suspended && members.IsWell(m.Id))
            .OrderBy(m => m.Name, StringComparer.Ordinal)
            .MaxBy(m => members.WellFor(m.Id));
        if (back is null)
        {
            return null;
        }

        long left = Left(DatacenterWellFor(current, back.Datacenter));
        if (left > 0 || !members.HasCaughtUp(back.Id))
        {
            return new AutopilotAdvice(
                null,
                left > 0
                    ? $"{back.Name} is back. It gets its vote again when its datacenter has been well for {AutopilotAdvice.Text(left)} more."
                    : $"{back.Name} is back. It gets its vote again when it has caught up."
            );
        }

        VoteMove move = Return(current, back);
        bool isHarmless = move.IsHarmless;
        return isHarmless
            ? new AutopilotAdvice(
                move.Wanted,
                $"{back.Name} is back and well: it gets its vote again{AndStandby(move)}."
            )
            : new AutopilotAdvice(
                StandIns.Settle(current, VoteMove.Of(current, [back], []).Wanted),
                $"{back.Name} is back. It stays a standby, because less could be lost if it had a vote."
            );
    }

    /// <summary>
    /// Returns the advice to take back the additional votes that standbys got during a failure, two at a time, as they
    /// were given. Returns null if there are none, or that is not safe.
    /// </summary>
    private AutopilotAdvice? EndLoan(Configuration current)
    {
        if (AdditionalVotes(current) < 2)
        {
            return null;
        }

        int datacenters = PlacementProof.Of(current).AnyDatacenters;
        VoteMove? move = VoteMove
            .Pairs([.. current.Members.Where(m => m.IsStandIn)])
            .Select(pair => VoteMove.Of(current, pair, []))
            .Where(move => move.IsSafe && PlacementProof.Of(move.Wanted).AnyDatacenters >= datacenters)
            .MaxBy(move => PlacementProof.Of(move.Wanted).Rank);
        if (move is null)
        {
            return null;
        }

        string names = AutopilotAdvice.Names(move.Demoted);
        long left = Left(VotersOf(current).Min(m => members.WellFor(m.Id)));
        return left > 0
            ? new AutopilotAdvice(
                null,
                $"All voters are well. {names} become standbys again in {AutopilotAdvice.Text(left)}."
            )
            : new AutopilotAdvice(move.Wanted, $"All voters are well: {names} become standbys again.");
    }

    /// <summary>
    /// Returns the move that gives this member a vote, which a stand-in normally gives up. If an operator has changed
    /// the voters, there may be no stand-in. Then the voter that is needed least gives up its vote, or the vote may
    /// simply be added if that makes the number of voters odd.
    /// </summary>
    private static VoteMove Return(Configuration current, Member back)
    {
        Member[] standIns = [.. VotersOf(current).Where(m => m.IsStandIn)];
        Member[] givers = standIns.Length > 0 ? standIns : [.. VotersOf(current)];
        return givers
            .OrderByDescending(m => m.Name, StringComparer.Ordinal)
            .Select(voter => VoteMove.Of(current, [voter], [back]))
            .Concat(standIns.Length == 0 && givers.Length % 2 == 0 ? [VoteMove.Of(current, [], [back])] : [])
            .Where(move => ConfigurationLimits.Exceeded(move.Wanted) is null)
            .MaxBy(move =>
                (
                    move.IsHarmless,
                    PlacementProof.Of(move.Wanted).Rank,
                    VotersOf(current).Count(m => move.Demoted.Any(voter => voter.Datacenter == m.Datacenter)),
                    move.IsWithinDatacenter
                )
            )!;
    }

    private long Left(long wellFor) => Delay - wellFor;

    /// <summary>
    /// Returns how long all members of a datacenter have been healthy. Members that are still down are ignored.
    /// </summary>
    private long DatacenterWellFor(Configuration current, string datacenter) =>
        current
            .Members.Where(m =>
                m.Datacenter == datacenter && (members.IsWell(m.Id) || members.FailedFor(m.Id) < shortDelay)
            )
            .Min(m => members.WellFor(m.Id));

    private static string AndStandby(VoteMove move) =>
        move.Demoted is [var demoted] ? $", and {demoted.Name} becomes a standby" : "";

    private static IEnumerable<Member> VotersOf(Configuration configuration) =>
        configuration.Members.Where(m => m.Role == MemberRole.Voter);
}
