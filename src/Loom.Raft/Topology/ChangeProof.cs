using Loom.Raft.Consensus.Membership;

namespace Loom.Raft.Topology;

/// <summary>
/// Compares what may be lost before and after a change of the members, with the members that are missing today (E7).
/// Without them, the repair of a cluster would look like a loss: its dead member would still count as a reserve.
/// </summary>
/// <param name="current">The configuration in force.</param>
/// <param name="wanted">The configuration after the change.</param>
/// <param name="missing">Members of any role that cannot be counted on now.</param>
internal sealed class ChangeProof(Configuration current, Configuration wanted, IReadOnlyCollection<MemberId> missing)
{
    public const string WayToAccept = "accept the risk with a reason (--accept-risk, acceptRisk)";

    private readonly PlacementProof before = PlacementProof.Of(current, missing);
    private readonly PlacementProof after = PlacementProof.Of(wanted, missing);
    private readonly Configuration joint = JointConsensus.Through(current, wanted);

    /// <summary>Less may be lost afterwards.</summary>
    public bool ToleratesLess => after.ToleratesLessThan(before);

    /// <summary>Where <see cref="ToleratesLess"/>: what may be lost before and after, with a counter-example.</summary>
    public string Difference =>
        $"the cluster can lose {Tolerated(before)} now, and {Tolerated(after)} afterwards: {CounterExample.Of(wanted, missing, Newly())}";

    /// <summary>The members that are there now could not commit this change, nor anything after it.</summary>
    public bool StopsWrites => before.AnyMembers >= 0 && (after.AnyMembers < 0 || StopsHalfWay);

    /// <summary>
    /// Nothing tells the datacenter of a voter that is removed. With a goal of two datacenters, the other voters must
    /// stand in two until the change is done (E5).
    /// </summary>
    private bool StopsHalfWay => missing.Count > 0 && PlacementProof.Of(joint, missing).AnyMembers < 0;

    /// <summary>Why the change must not be made, in words; null: it may be.</summary>
    /// <param name="acceptRisk">Why less may be lost afterwards. No reason makes up for a change that stops all
    /// writes.</param>
    public string? Refusal(string? acceptRisk) =>
        StopsWrites && after.AnyMembers >= 0
            ? $"the change could not be finished: {CounterExample.Of(joint, missing, new Loss([], []))}; start the missing members first, or demote the members that leave, and remove them afterwards"
        : StopsWrites
            ? $"nothing could be written afterwards: {CounterExample.Of(wanted, missing, new Loss([], []))}; start the missing members first, or take their votes in the same change"
        : ToleratesLess && string.IsNullOrWhiteSpace(acceptRisk)
            ? $"{Difference}; change other members in the same step, or {WayToAccept}"
        : null;

    /// <summary>A smallest loss of the kind that was harmless before.</summary>
    private Loss Newly() =>
        after.AnyMembers == 0 ? new Loss([], after.FatalMembers)
        : after.AnyDatacenters < before.AnyDatacenters ? new Loss(after.FatalDatacenters, [])
        : after.FurtherMembers < before.FurtherMembers ? after.FatalAfter!
        : new Loss([], after.FatalMembers);

    private static string Tolerated(PlacementProof proof) =>
        proof switch
        {
            { AnyMembers: <= 0 } => "no member",
            { AnyDatacenters: <= 0 } => $"any {Count(proof.AnyMembers, "member")} but no datacenter",
            { FurtherMembers: > 0 } =>
                $"any {Count(proof.AnyDatacenters, "datacenter")} and {Count(proof.FurtherMembers, "member")} more",
            _ when proof.AnyMembers > proof.AnyDatacenters =>
                $"any {Count(proof.AnyDatacenters, "datacenter")} or any {Count(proof.AnyMembers, "member")}",
            _ => $"any {Count(proof.AnyDatacenters, "datacenter")}",
        };

    private static string Count(int count, string noun) =>
        $"{PlacementSentence.Word(count)} {noun}{(count == 1 ? "" : "s")}";
}
