using Loom.Raft.Tests.Replica;
using NUnit.Framework;

namespace Loom.Simulation.Tests;

/// <summary>Some rules of read leases matter only in orders that seeds rarely draw. Their unit tests must fail without them.</summary>
internal sealed class ReadLeaseMutationTests
{
    [TearDown]
    public void SwitchOff() => Mutations.Active = null;

    [Test]
    public void A_leader_that_does_not_promise_is_caught() =>
        RequireCaught("G1-leader-does-not-promise", tests => tests.A_leader_that_has_stepped_down_keeps_its_promise());

    [Test]
    public void A_vote_despite_a_promise_is_caught() =>
        RequireCaught("G1-vote-despite-promise", tests => tests.A_leader_that_has_stepped_down_keeps_its_promise());

    [Test]
    public void A_lease_that_outlives_its_term_is_caught() =>
        RequireCaught("G4-lease-outlives-term", tests => tests.A_lease_ends_with_its_term());

    [Test]
    public void A_lease_that_outlives_its_configuration_is_caught() =>
        RequireCaught("G5-lease-outlives-configuration", tests =>
            tests.A_configuration_commits_only_after_the_lease_of_a_holder_that_misses_the_recall()
        );

    [Test]
    public void A_promise_that_counts_from_its_response_is_caught() =>
        RequireCaught("G2-promise-counts-from-response", tests =>
            tests.A_promise_counts_from_the_round_and_not_from_its_late_response()
        );

    [Test]
    public void A_grant_to_a_member_without_the_configuration_is_caught() =>
        RequireCaughtWithScope("G9-grant-before-configuration", tests =>
            tests.A_member_that_lacks_the_configuration_gets_no_lease_for_the_scope_that_it_knows()
        );

    [Test]
    public void A_leader_that_goes_by_its_newest_scope_is_caught() =>
        RequireCaughtWithScope("G9-newest-scope-counts", tests =>
            tests.A_lease_for_the_whole_state_stays_one_while_a_configuration_with_a_scope_is_under_way()
        );

    private static void RequireCaughtWithScope(string mutation, Action<LeaseScopeTests> test)
    {
        Mutations.Active = mutation;
        LeaseScopeTests tests = new();
        tests.Start();
        Assert.Throws<AssertionException>(() => test(tests));
    }

    private static void RequireCaught(string mutation, Action<ReadLeaseTests> test)
    {
        Mutations.Active = mutation;
        ReadLeaseTests tests = new();
        tests.Start();
        Assert.Throws<AssertionException>(() => test(tests));
    }
}
