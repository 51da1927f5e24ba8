using Loom.Raft.Model;
using Loom.Raft.Topology;

namespace Loom.Raft;

/// <summary>What a change of the members would lead to. Nothing is changed.</summary>
/// <param name="Configuration">The members then. New ones that are to vote are still joining.</param>
/// <param name="Placement">What could be lost then, in words for people.</param>
public sealed record MembershipPreview(Configuration Configuration, string Placement)
{
    /// <summary>Checks a change as the leader would, by what one member knows.</summary>
    /// <param name="current">The configuration in force.</param>
    /// <param name="change">The change.</param>
    /// <param name="status">What that member knows of the others. Only the leader knows who is in step; elsewhere every
    /// member counts as in step.</param>
    /// <exception cref="MembershipRefusedException">The cluster would refuse the change.</exception>
    /// <exception cref="RaftException">NoQuorum: that member hears no leader.</exception>
    public static MembershipPreview Of(Configuration current, MembershipChange change, RaftNodeStatus status)
    {
        ArgumentNullException.ThrowIfNull(current);
        ArgumentNullException.ThrowIfNull(change);
        ArgumentNullException.ThrowIfNull(status);
        if (status.IsObserver)
        {
            throw ObserverRefusal.OfChange(current, status);
        }

        if (status.NoQuorum)
        {
            throw new RaftException(
                RaftErrorCode.NoQuorum,
                "No leader with a quorum of voters is heard, so neither members nor settings can change.",
                WriteOutcome.NotApplied
            );
        }

        // Of today's voters the leader knows more than a member that has lost its own connection.
        MemberId[] missing =
        [
            .. status.MissingMembers,
            .. status
                .Peers.Where(p =>
                    !p.Connected && (status.Role == ReplicaRole.Leader || current.Find(p.Id)?.Role != MemberRole.Voter)
                )
                .Select(p => p.Id),
        ];
        PlannedChange planned = MembershipPlan.UnknownOf(current, change)
            ?? new MembershipPlan(current, IsInStep) { IsDead = IsDead }
                .Apply(change)
                .Prove(current, missing, change.AcceptRisk)
                .ProveLevel(current, LevelOf);
        return planned.Wanted is { } wanted
            ? new MembershipPreview(wanted, FurtherLosses.Sentence(wanted, missing, noQuorum: false, status.CutLinks))
            : throw new MembershipRefusedException(planned.Refusal, planned.Reason);

        // Only the leader knows for how long.
        bool IsDead(MemberId id) => missing.Contains(id) && status.Peers.Any(p => p.Id == id && !p.Connected);

        int LevelOf(MemberId id) =>
            id == status.MemberId
                ? status.ProtocolVersion
                : status.Peers.FirstOrDefault(p => p.Id == id && p.Connected)?.ProtocolVersion ?? 0;

        bool IsInStep(MemberId id) =>
            status.Role != ReplicaRole.Leader
            || id == status.MemberId
            || status.Peers.Any(p => p.Id == id && p.Match + Replacement.CaughtUp >= status.CommitIndex);
    }
}
