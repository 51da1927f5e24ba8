using Loom.Raft;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Checkers;

/// <summary>
/// E10: once the voters stand so that each write lies in two datacenters, every committed entry is durable in two. Only a
/// caller that accepts the risk ends that. No write is acknowledged before its entry is committed.
/// </summary>
internal sealed class DatacenterChecker(Configuration initial)
{
    private readonly List<MembershipChange> accepted = [];
    private Configuration newest = initial;

    /// <summary>The newest committed entry is promised to outlive any one datacenter.</summary>
    public bool IsPromised { get; private set; } = NeedsTwo(initial);

    /// <summary>A caller asks for a change.</summary>
    public void Asked(MembershipChange change)
    {
        if (change.AcceptRisk is not null)
        {
            accepted.Add(change);
        }
    }

    /// <summary>An entry is committed for the first time.</summary>
    /// <param name="index">The entry.</param>
    /// <param name="datacenters">Where it is durable now.</param>
    public void Committed(long index, IEnumerable<int> datacenters)
    {
        if (IsPromised && datacenters.Distinct().Count() < 2)
        {
            throw new SimulationFailure(
                "one-datacenter",
                $"entry {index} is committed, and durable in one datacenter only (E10): {MembershipChecker.Text(newest)}"
            );
        }
    }

    /// <summary>A configuration is committed for the first time.</summary>
    public void Committed(Configuration next)
    {
        MemberId[] changed = [.. newest.Voters.Except(next.Voters), .. next.Voters.Except(newest.Voters)];
        bool isAccepted =
            next.Goal != newest.Goal
                ? accepted.Exists(change => change.Setting is not null)
                : changed.Length > 0
                    && accepted.Exists(change =>
                        changed.All(id => change.Steps.Any(step => step.Id == id && step.Kind != MemberStepKind.Add))
                    );
        IsPromised = NeedsTwo(next) || (IsPromised && !isAccepted);
        newest = next;
    }

    /// <summary>By counting, and not by the quorum of the product. The old half of a joint configuration is left out.</summary>
    public static bool NeedsTwo(Configuration configuration) =>
        configuration.Goal == PlacementGoal.TwoDatacenters
        || configuration
            .Members.Where(member => member.Role == MemberRole.Voter)
            .CountBy(member => member.Datacenter)
            .All(datacenter => 2 * datacenter.Value <= configuration.Voters.Count());
}
