using Loom.Raft.Diagnostics;
using Loom.Raft.Tests.Consensus;
using NUnit.Framework;

namespace Loom.Simulation.Tests;

/// <summary>
/// Some rules of E9 matter only where logs have parted in a certain way, which seeds rarely draw. The unit tests build
/// those logs by hand, and must fail when the rule is broken.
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
