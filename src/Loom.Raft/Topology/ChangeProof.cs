using Loom.Raft.Consensus.Membership;

namespace Loom.Raft.Topology;

/// <summary>
/// Checks whether a change of the members makes the cluster survive fewer failures, by comparing the configurations
/// before and after it (rule E7).
/// </summary>
/// <remarks>
/// Both are evaluated without the members that are missing today. Otherwise the repair of a cluster would look like a
/// loss, because its dead member would still count as a reserve.
/// </remarks>
/// <param name="current">The configuration in force.</param>
/// <param name="wanted">The configuration after the change.</param>
/// <param name="missing">The members of any role on which the leader cannot rely now.</param>
internal sealed class ChangeProof(Configuration current, Configuration wanted, IReadOnlyCollection<MemberId> missing)
{
    public const string WayToAccept = "accept the risk with a reason (--accept-risk, acceptRisk)";

    private readonly PlacementProof before = PlacementProof.Of(current, missing);
    private readonly PlacementProof after = PlacementProof.Of(wanted, missing);
    private readonly Configuration joint = JointConsensus.Through(current, wanted);

    /// <summary>True if the cluster would survive fewer failures after the change.</summary>
    public bool ToleratesLess => after.ToleratesLessThan(before);

    /// <summary>
    /// A text that says which failures the cluster survives before and after the change, with a counter-example. It is
    /// meaningful only if <see cref="ToleratesLess"/> is true.
    /// </summary>
    public string Difference =>
        $"the cluster can lose {Tolerated(before)} now, and {Tolerated(after)} afterwards: {CounterExample.Of(wanted, missing, Newly())}";

    /// <summary>True if the members that are up now could not commit this change, or anything after it.</summary>
    public bool StopsWrites => before.AnyMembers >= 0 && (after.AnyMembers < 0 || StopsHalfWay);

    /// <summary>
    /// True if the joint configuration on the way could not commit. It does not record the datacenter of a voter that
    /// is removed. So with a goal of two datacenters, the other voters must span two until the change is done (rule
    /// E5).
    /// </summary>
    private bool StopsHalfWay => missing.Count > 0 && PlacementProof.Of(joint, missing).AnyMembers < 0;

    /// <summary>Returns why the change of the members must be refused, or null if it may be made.</summary>
    /// <param name="acceptRisk">The caller's reason for accepting that the cluster will survive fewer failures, or
    /// null. No reason allows a change that stops all writes.</param>
    public string? Refusal(string? acceptRisk) =>
        StopsWrites && after.AnyMembers >= 0
            ? $"the change could not be finished: {CounterExample.Of(joint, missing, new Loss([], []))}; start the missing members first, or demote the members that leave, and remove them afterwards"
        : StopsWrites
            ? $"nothing could be written afterwards: {CounterExample.Of(wanted, missing, new Loss([], []))}; start the missing members first, or take their votes in the same change"
        : ToleratesLess && string.IsNullOrWhiteSpace(acceptRisk)
            ? $"{Difference}; change other members in the same step, or {WayToAccept}"
        : null;

    /// <summary>
    /// Returns a smallest set of failures that stops the cluster after the change of the members, and is of a kind that
    /// it survived before.
    /// </summary>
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
