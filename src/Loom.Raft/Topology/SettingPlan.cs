using Loom.Raft.Consensus.Membership;
using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>What the change of one setting makes of a configuration, and whether a new goal is safe (E13).</summary>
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
