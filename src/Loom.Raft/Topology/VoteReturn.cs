using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>Undoes what the <see cref="Autopilot"/> did for a failure, once all voters are well (E7). Pure.</summary>
/// <param name="shortDelay">A member that has been well for so long may get a vote, ns.</param>
/// <param name="members">What the leader sees of the members.</param>
internal sealed class VoteReturn(long shortDelay, MemberHealth members)
{
    /// <summary>So long a datacenter must be well before votes return for order's sake alone, ns.</summary>
    public long Delay { get; } = 10 * shortDelay;

    /// <summary>Stand-ins beyond those that hold the vote of a suspended member.</summary>
    public static int AdditionalVotes(Configuration current) =>
        current.Members.Count(m => m.IsStandIn) - current.Members.Count(m => m.Role == MemberRole.Suspended);

    /// <summary>The next step, or what it waits for; null: nothing can return now.</summary>
    public AutopilotAdvice? Next(Configuration current)
    {
        return VotersOf(current).All(m => members.IsWell(m.Id))
            ? RestoreDatacenter(current) ?? GiveBack(current) ?? EndLoan(current)
            : null;
    }

    /// <summary>
    /// A datacenter that has lost its vote gets one soon, through any of its members, if more datacenters may be lost
    /// then. The cluster is at risk until then, so this does not wait for the long delay.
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

    /// <summary>The additional votes go two at a time, as they came.</summary>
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
    /// A stand-in gives its vote. None may be marked, because an operator has changed the voters.
    /// Then the voter that is needed least gives its vote, unless an odd number lacks one.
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

    /// <summary>Members of it that are still away do not count.</summary>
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
