using Loom.Raft.Topology;

namespace Loom.Raft;

/// <summary>A question about which failures a cluster survives, and its answer.</summary>
/// <param name="Question">The question, such as "Can any one datacenter be lost?"</param>
/// <param name="IsYes">True if the answer is yes.</param>
/// <param name="Because">A counter-example if the answer is no, and otherwise an empty text.</param>
internal sealed record PlacementCheck(string Question, bool IsYes, string Because)
{
    /// <summary>Returns the question about survivable failures and its answer in one line.</summary>
    public override string ToString() => IsYes ? $"{Question} Yes." : $"{Question} No: {Because}.";

    /// <summary>
    /// Returns two checks: whether any one datacenter may be lost, and whether one more member may be lost after that.
    /// If no datacenter may be lost, the second check is whether any one member may.
    /// </summary>
    /// <param name="configuration">The configuration to check.</param>
    /// <param name="missing">The members that are already unavailable.</param>
    internal static IReadOnlyList<PlacementCheck> Of(
        Configuration configuration,
        params IReadOnlyCollection<MemberId> missing
    )
    {
        PlacementProof proof = PlacementProof.Of(configuration, missing);
        return
        [
            Check("Can any one datacenter be lost?", proof.AnyDatacenters >= 1, new Loss(proof.FatalDatacenters, [])),
            proof.AnyDatacenters >= 1
                ? Check(
                    "And one more member after that?",
                    proof.AnyDatacenters > 1 || proof.FurtherMembers >= 1,
                    proof.FatalAfter!
                )
                : Check("Can any one member be lost?", proof.AnyMembers >= 1, new Loss([], proof.FatalMembers)),
        ];

        PlacementCheck Check(string question, bool isYes, Loss fatal) =>
            new(question, isYes, isYes ? "" : CounterExample.Of(configuration, missing, fatal));
    }
}
