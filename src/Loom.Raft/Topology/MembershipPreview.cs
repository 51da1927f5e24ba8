using Loom.Raft.Consensus.Membership;
using Loom.Raft.Model;
using Loom.Raft.Topology;

namespace Loom.Raft;

/// <summary>The result of a dry run of a change of the members. The cluster itself is not changed.</summary>
/// <param name="Configuration">The configuration after the change. New members that are going to vote still have the
/// role Joining.</param>
/// <param name="Placement">A sentence that says which failures the cluster would survive after the change.</param>
public sealed record MembershipPreview(Configuration Configuration, string Placement)
{
    /// <summary>
    /// Checks a change as the leader would, but by the knowledge of any one member, and returns its result.
    /// </summary>
    /// <param name="current">The configuration in force.</param>
    /// <param name="change">The change to check.</param>
    /// <param name="status">The status of that member, which says what it knows of the others. Only the leader knows
    /// which members have caught up, so with another member's status all count as caught up.</param>
    /// <exception cref="MembershipRefusedException">The cluster would refuse the change.</exception>
    /// <exception cref="RaftException">That member hears no leader. The code is NoQuorum.</exception>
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

        // A follower that has lost its own connection to a voter does not count it as missing, because the leader knows
        // better.
        MemberId[] missing =
        [
            .. status.MissingMembers,
            .. status
                .Peers.Where(p =>
                    !p.Connected && (status.Role == ReplicaRole.Leader || current.Find(p.Id)?.Role != MemberRole.Voter)
                )
                .Select(p => p.Id),
        ];

        // The leader would first finish a change that is under way.
        current = JointConsensus.Left(current);
        PlannedChange planned = MembershipPlan.UnknownOf(status.Listed ?? current, change)
            ?? new MembershipPlan(current, IsInStep) { IsDead = IsDead }
                .Apply(change)
                .Prove(current, missing, change.AcceptRisk)
                .ProveLevel(current, LevelOf);
        return planned.Wanted is { } wanted
            ? new MembershipPreview(wanted, FurtherLosses.Sentence(wanted, missing, noQuorum: false, status.CutLinks))
            : throw new MembershipRefusedException(planned.Refusal, planned.Reason);

        // Only the leader knows how long a member has been silent, so the preview leaves that condition out.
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
