using Loom.Store.Tracing;
using NUnit.Framework;

namespace Loom.Store.Tests.Tracing;

/// <summary>A write on the leader commits after 100 ms. The holder far took the last part, and the voter near the rest.</summary>
[TestFixture]
internal sealed class WriteCausesTests
{
    [TestCase(
        60,
        WriteCause.LeaseHolder,
        "A quorum had the write, and it waited 60.0 ms for far, which held a read lease."
    )]
    [TestCase(
        30,
        WriteCause.Network,
        "The write spent 69.0 ms between near and the leader lead. It also waited 30.0 ms for far, which held a read lease."
    )]
    [TestCase(5, WriteCause.Network, "The write spent 94.0 ms between near and the leader lead.")]
    public void A_holder_is_the_cause_if_it_took_longest_and_is_named_from_a_tenth_on(
        int held,
        WriteCause cause,
        string explanation
    )
    {
        TimeSpan all = TimeSpan.FromMilliseconds(100);
        WriteReport report = new()
        {
            Member = "lead",
            Leader = "lead",
            Duration = all,
            Stages = new WriteStages
            {
                Election = default,
                Queue = default,
                Forward = default,
                Commit = all,
                Flush = default,
                Apply = default,
            },

            // The holder votes too, and its flush came with its receipt. It did not complete the quorum.
            Members = [Voter("lead", 1), Voter("near", 100 - held), Voter("far", 100)],
        };
        report = WriteCauses.Of(report, all, ("far", TimeSpan.FromMilliseconds(held)));
        Assert.That((report.Cause, report.Explanation), Is.EqualTo((cause, explanation)));
    }

    private static MemberWrite Voter(string name, int acknowledged) =>
        new()
        {
            Name = name,
            Datacenter = name,
            Role = MemberRole.Voter,
            AcknowledgedAfter = TimeSpan.FromMilliseconds(acknowledged),
            Network = TimeSpan.FromMilliseconds(acknowledged - 1),
            Disk = TimeSpan.FromMilliseconds(1),
        };
}
