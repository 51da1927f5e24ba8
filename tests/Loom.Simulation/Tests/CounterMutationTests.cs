using Loom.Raft.Tests.Consensus;
using NUnit.Framework;

namespace Loom.Simulation.Tests;

/// <summary>
/// Some rules of E9 and R1 matter only after a certain order of messages, which seeds rarely draw. The unit tests build
/// that order by hand, and must fail when the rule is broken.
/// </summary>
internal sealed class CounterMutationTests
{
    [TearDown]
    public void SwitchOff() => Mutations.Active = null;

    [TestCase("E9-report-of-former-term")]
    [TestCase("E9-reports-outlive-term")]
    public void A_wrong_count_is_caught(string mutation)
    {
        Mutations.Active = mutation;
        Assert.Throws<AssertionException>(new CommitCounterTests().Reports_of_a_former_term_do_not_count);
    }

    [Test]
    public void A_read_that_a_standby_confirms_is_caught()
    {
        Mutations.Active = "R1-any-sender-confirms";
        Assert.Throws<AssertionException>(() =>
            new CountersTests().A_read_needs_no_round_if_its_sender_and_the_leader_are_a_quorum(
                sender: 4,
                PlacementGoal.Majority,
                isQuorum: false
            )
        );
    }

    [Test]
    public void A_count_that_the_leader_did_not_allow_is_caught()
    {
        Mutations.Active = "E9-count-unmarked";
        Assert.Throws<AssertionException>(
            new CommitCounterTests().Nothing_is_counted_or_reported_unless_the_leader_names_counters
        );
    }

    [TestCase("E9-report-term-of-entry")]
    [TestCase("E9-report-unverified-suffix")]
    public void A_wrong_report_is_caught(string mutation)
    {
        Mutations.Active = mutation;
        Assert.Throws<AssertionException>(
            new CommitCounterTests().A_report_waits_for_the_flush_and_says_what_this_leader_has_verified
        );
    }
}
