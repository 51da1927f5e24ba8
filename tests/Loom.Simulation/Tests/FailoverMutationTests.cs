using Loom.Raft.Tests.Replica;
using NUnit.Framework;

namespace Loom.Simulation.Tests;

/// <summary>Without these rules a failover is only slow, which no checker of a seed calls a fault. Their unit tests must fail.</summary>
internal sealed class FailoverMutationTests
{
    [TearDown]
    public void SwitchOff() => Mutations.Active = null;

    [Test]
    public void Successors_that_campaign_together_are_caught() =>
        RequireCaught("E3-no-head-start", tests =>
            tests.Writes_go_on_after_the_timeout_and_two_and_a_half_round_trips(40)
        );

    [Test]
    public void Elections_that_never_get_more_time_are_caught() =>
        RequireCaught("E3-elections-never-stretch", tests =>
            tests.An_election_ends_although_each_flush_takes_25_seconds()
        );

    [Test]
    public void An_unsteady_leader_that_stays_is_caught() =>
        RequireCaught("E8-unsteady-leader-stays", tests =>
            tests.A_leader_with_stalling_links_makes_way_only_for_one_with_better_links(false)
        );

    private static void RequireCaught(string mutation, Action<FailoverTests> test)
    {
        Mutations.Active = mutation;
        Assert.Throws<AssertionException>(() => test(new FailoverTests()));
    }
}
