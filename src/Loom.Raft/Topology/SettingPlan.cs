using Loom.Raft.Consensus.Membership;
using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>
/// Computes the configuration after a change of one cluster-wide setting, and checks whether a new placement goal or
/// feature level is safe (rule E13).
/// </summary>
internal static class SettingPlan
{
    /// <summary>Returns the configuration in which the setting has this value, or a refusal.</summary>
    public static PlannedChange Apply(Configuration current, string name, string value)
    {
        if (current.WithSetting(name, value) is not { } wanted)
        {
            return PlannedChange.Refused(
                MembershipRefusal.Invalid,
                $"a configuration cannot hold this value of {name}"
            );
        }

        bool falls = wanted.FeatureLevel < current.FeatureLevel;
        if (falls)
        {
            return PlannedChange.Refused(
                MembershipRefusal.Invalid,
                $"the feature level is {current.FeatureLevel}, and never falls; to go back, restore a backup from before the raise"
            );
        }

        // Drop the record of dead standbys. While removals are off, no leader would note that one of them is back (rule
        // E15).
        if (name is ClusterSettings.RemovalDelay or ClusterSettings.FailoverDelay && value == ClusterSettings.Off)
        {
            wanted = wanted with { Settings = wanted.Settings.Remove(DeadStandbys.Record) };
        }

        return JointConsensus.CanCommit(wanted)
            ? PlannedChange.To(wanted)
            : PlannedChange.Refused(
                MembershipRefusal.NoQuorumLeft,
                "all voters stand in one datacenter, so nothing could be written afterwards; add a voter in another datacenter first"
            );
    }

    /// <summary>
    /// Returns the planned change, or a refusal if it raises the feature level beyond what some member may support
    /// (decision 0030).
    /// </summary>
    /// <param name="planned">The planned change.</param>
    /// <param name="current">The configuration in force.</param>
    /// <param name="levelOf">Returns the newest level that a member supports, or 0 if it is not connected.</param>
    public static PlannedChange ProveLevel(
        this PlannedChange planned,
        Configuration current,
        Func<MemberId, int> levelOf
    )
    {
        if (planned.Wanted is not { FeatureLevel: int level } || level <= current.FeatureLevel)
        {
            return planned;
        }

        // A disconnected member may be in the middle of a downgrade. A member that has never connected is checked when
        // it does.
        string[] obstacles =
        [
            .. from member in current.Members
            let spoken = levelOf(member.Id)
            where spoken < level && (spoken > 0 || member.Incarnation != 0)
            select spoken > 0
                ? $"{member.Label} runs an older version of Loom or another build of this one, so upgrade it first"
                : $"{member.Label} is not connected and may be older, so start or remove it first",
        ];
        return obstacles.Length == 0
            ? planned
            : PlannedChange.Refused(MembershipRefusal.OlderVersion, string.Join("; ", obstacles));
    }

    /// <summary>
    /// Returns the change to another placement goal, or a refusal if the cluster could not commit it, would survive
    /// fewer failures (rule E7), or would let one datacenter acknowledge writes alone (rule E10).
    /// </summary>
    /// <param name="current">The configuration in force.</param>
    /// <param name="wanted">The same configuration with the other goal.</param>
    /// <param name="missing">The members on which the leader cannot rely now.</param>
    /// <param name="acceptRisk">The caller's reason for accepting a risk, or null.</param>
    public static PlannedChange ProveGoal(
        Configuration current,
        Configuration wanted,
        IReadOnlyCollection<MemberId> missing,
        string? acceptRisk
    )
    {
        // The joint configuration needs two datacenters as soon as it is appended. A cluster that cannot commit it
        // cannot undo it either.
        Configuration strict = wanted with { Goal = PlacementGoal.TwoDatacenters };
        if (!FurtherLosses.CanCommit(strict, missing))
        {
            return PlannedChange.Refused(
                MembershipRefusal.NoQuorumLeft,
                $"nothing could be written afterwards: {CounterExample.Of(strict, missing, new Loss([], []))}; start the missing members first"
            );
        }

        ChangeProof proof = new(current, wanted, missing);
        (MembershipRefusal refusal, string? risk) = QuorumSpread.LostTo(current, wanted) is { } sole
            ? (MembershipRefusal.QuorumInOneDatacenter, QuorumSpread.Risk(sole))
            : (MembershipRefusal.LessTolerance, proof.ToleratesLess ? proof.Difference : null);
        return risk is null ? PlannedChange.To(wanted)
            : string.IsNullOrWhiteSpace(acceptRisk)
                ? PlannedChange.Refused(
                    refusal,
                    $"{risk}; move a vote to another datacenter first, or accept the risk with a reason (--accept-risk, acceptRisk)"
                )
            : PlannedChange.To(wanted) with { AcceptedRisk = acceptRisk };
    }
}
