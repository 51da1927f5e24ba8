using Loom.Raft.Topology;

namespace Loom.Raft;

/// <summary>A question about what a cluster may lose, and its result.</summary>
/// <param name="Question">Such as: Can any one datacenter be lost?</param>
/// <param name="IsYes">The response.</param>
/// <param name="Because">Where the result is no, a counter-example; else empty.</param>
internal sealed record PlacementCheck(string Question, bool IsYes, string Because)
{
    /// <summary>The question and its result in one line.</summary>
    public override string ToString() => IsYes ? $"{Question} Yes." : $"{Question} No: {Because}.";

    /// <summary>
    /// May any one datacenter be lost, and one more member after that? Where no datacenter may be lost, the second
    /// question is whether any one member may.
    /// </summary>
    /// <param name="configuration">The configuration.</param>
    /// <param name="missing">Members that cannot be counted on already.</param>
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
