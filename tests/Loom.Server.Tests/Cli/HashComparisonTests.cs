using Loom.Server.Cli.Diagnosis;
using Loom.Store.Inspection;

namespace Loom.Server.Tests.Cli;

public sealed class HashComparisonTests
{
    [Test]
    public void A_last_write_that_one_member_has_refused_is_a_dispute_and_lag_is_none()
    {
        MemberReport applied = new()
        {
            MemberId = 1,
            AppliedIndex = 9,
            Revision = 3,
            ApplyHash = "aa",
        };
        MemberReport refused = new()
        {
            MemberId = 2,
            AppliedIndex = 9,
            Revision = 2,
            ApplyHash = "bb",
        };
        MemberReport behind = new()
        {
            MemberId = 3,
            AppliedIndex = 8,
            Revision = 2,
            ApplyHash = "cc",
        };

        Assert.That(HashComparison.Disputes([applied, refused, behind]).Keys, Is.EquivalentTo([1UL, 2UL]));
        Assert.That(HashComparison.Disputes([applied, behind]), Is.Empty);
    }
}
