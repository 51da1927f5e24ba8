using Loom.Raft.Consensus.Membership;
using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>What the change of one setting makes of a configuration, and whether a new goal or level is safe (E13).</summary>
internal static class SettingPlan
{
    /// <summary>The configuration that has this value, or the refusal.</summary>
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

        // While removals are off, no leader notes that a recorded standby is back (E15).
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

    /// <summary>The same change, or its refusal because a member may not speak its feature level (0030).</summary>
    /// <param name="planned">The change.</param>
    /// <param name="current">The configuration in force.</param>
    /// <param name="levelOf">The newest level that a member speaks; 0: it is not connected.</param>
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

        // A member that is away may be on its way back to an older version. One that has never come is checked when it comes.
        string[] obstacles =
        [
            .. from member in current.Members
            let spoken = levelOf(member.Id)
            where spoken < level && (spoken > 0 || member.Incarnation != 0)
            select spoken > 0
                ? $"{member.Label} runs an older version of Loom, so upgrade it first"
                : $"{member.Label} is not connected and may be older, so start or remove it first",
        ];
        return obstacles.Length == 0
            ? planned
            : PlannedChange.Refused(MembershipRefusal.OlderVersion, string.Join("; ", obstacles));
    }

    /// <summary>The change to another goal, or its refusal by E7 or E10.</summary>
    /// <param name="current">The configuration in force.</param>
    /// <param name="wanted">The same with another goal.</param>
    /// <param name="missing">Members that cannot be counted on now.</param>
    /// <param name="acceptRisk">The caller's reason, or null.</param>
    public static PlannedChange ProveGoal(
        Configuration current,
        Configuration wanted,
        IReadOnlyCollection<MemberId> missing,
        string? acceptRisk
    )
    {
        // The joint step needs two datacenters from its append on. A cluster that cannot commit it cannot take it back.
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
