using CsCheck;
using Loom.Raft.Consensus.Membership;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Topology;

/// <summary>What people are told of further losses is compared with what the quorum allows.</summary>
[TestFixture]
public sealed class FurtherLossesTests
{
    private static readonly Gen<Configuration> Configurations =
        from n in Gen.Int[1, 6]
        from places in Gen.Int[0, 3].Array[n]
        from standby in Gen.Bool.Array[n]
        from two in Gen.Bool
        select Placements.Of(
            two ? PlacementGoal.TwoDatacenters : PlacementGoal.Majority,
            string.Join(
                ' ',
                Enumerable.Range(0, n).Select(i => (standby[i] && i > 0 ? "~" : "") + (char)('a' + places[i]))
            )
        );

    /// <summary>Half of them are on the way from one set of voters to another. Voters that leave may be no members.</summary>
    private static readonly Gen<Configuration> InForce =
        from wanted in Configurations.Where(JointConsensus.CanCommit)
        from isJoint in Gen.Bool
        from outgoing in Gen.Int[1, 8].Array[1, 4]
        let joint = wanted with
        {
            OutgoingVoters = [.. outgoing.Distinct().Order().Select(Id)],
        }
        select isJoint && JointConsensus.CanCommit(joint) ? joint : wanted;

    [Test]
    [Category(Tier.Slow)]
    public void No_sentence_allows_a_loss_that_stops_writes() =>
        (
            from configuration in InForce
            from lost in Gen.Int[1, 8].Array[0, 3]
            from cuts in (from one in Gen.Int[1, 6] from other in Gen.Int[1, 6] select (one, other)).Array[0, 2]
            select (
                configuration,
                lost.Distinct().Select(Id).ToArray(),
                cuts.Where(cut => cut.one < cut.other).Select(cut => new CutLink(Id(cut.one), Id(cut.other))).ToArray()
            )
        ).Sample(
            state =>
            {
                (Configuration configuration, MemberId[] lost, CutLink[] cuts) = state;
                string sentence = FurtherLosses.Sentence(configuration, lost, noQuorum: false, cuts);
                string? wrong = new LossClaims(configuration, lost, cuts).Refute(sentence);
                return wrong is null ? true : throw new AssertionException($"{sentence} But {wrong}.");
            },
            iter: 3000
        );

    [TestCase("You can lose any two members.")]
    [TestCase("You can lose any one datacenter plus one more node.")]
    [TestCase("No failure can be survived: m1 is the only voter.")]
    [TestCase("m3 does not count now. You can lose any one more voter.")]
    public void The_test_above_notices_a_wrong_sentence(string sentence) =>
        Assert.That(
            new LossClaims(Placements.Of(PlacementGoal.Majority, "a b c"), [Id(3)], []).Refute(sentence),
            Is.Not.Null
        );

    private static MemberId Id(int number) => new((ulong)number);
}
