using NUnit.Framework;

namespace Loom.Simulation.LeaseModel;

/// <summary>
/// The rules of read leases allow no stale read in any state of a small cluster, and each of them is needed for that.
/// To see the traces, add <c>--logger "console;verbosity=detailed"</c>.
/// </summary>
internal sealed class LeaseModelTests
{
    /// <summary>The other rules cover for these. reliability.md says why.</summary>
    private const Rule Redundant =
        Rule.ConfigurationIsCommitted
        | Rule.ConfigurationIsNotJoint
        | Rule.ReceiptNamesProcess
        | Rule.RecalledLeaseIsNotRenewed
        | Rule.TransferRecalls;

    private static readonly Rule[] Needed = [.. Enum.GetValues<Rule>().Where(rule => (rule & ~Redundant) != 0)];

    [TestCaseSource(typeof(Scenarios), nameof(Scenarios.Quick))]
    [TestCaseSource(typeof(Scenarios), nameof(Scenarios.Slow), Category = Tier.Slow)]
    [TestCaseSource(typeof(Scenarios), nameof(Scenarios.Full), Category = Tier.Full)]
    public void The_rules_serve_reads_and_commit_writes_and_no_read_is_stale(Scenario scenario)
    {
        Search search = Search.Run(scenario);
        TestContext.Out.WriteLine($"{scenario}: {search.States} states");
        Assert.That(search.Trace, Is.Null, search.Trace);

        Progress expected =
            Progress.LeaderReads
            | Progress.LeaseInLastConfiguration
            | Progress.LeaseInLastLeaseTerm
            | Progress.CommitInLastTerm
            | (scenario.Requests > 0 ? Progress.HolderReads : Progress.None)
            | (scenario.Writes > 0 ? Progress.CommitBesideLease : Progress.None)
            | (scenario.HasPrefixes ? Progress.CommitWithoutHolder : Progress.None);
        Assert.That(search.Progress & expected, Is.EqualTo(expected));
    }

    [Test]
    public void Each_kind_of_step_is_taken()
    {
        Scenario[] scenarios =
        [
            Scenarios.Elections,
            Scenarios.Clocks,
            Scenarios.Counters,
            Scenarios.Transfer,
            Scenarios.LostChange,
            Scenarios.MoreKeys,
        ];
        Assert.That(Enum.GetValues<StepKind>().Except(scenarios.SelectMany(one => Search.Run(one).Steps)), Is.Empty);
    }

    [TestCaseSource(nameof(Needed))]
    public void Without_one_rule_a_read_is_stale(Rule rule)
    {
        Scenario scenario = ScenarioThatNeeds(rule);
        Search search = Search.Run(scenario, dropped: rule);
        Assert.That(search.Trace, Is.Not.Null, $"No read is stale in the {search.States} states of '{scenario}'.");
        TestContext.Out.WriteLine($"Without {rule}, in '{scenario}':\n{search.Trace}");
    }

    /// <summary>If this fails, a rule has become needed. Take it out of <see cref="Redundant"/>, and out of the page.</summary>
    [TestCaseSource(typeof(Scenarios), nameof(Scenarios.Quick), Category = Tier.Slow)]
    [TestCaseSource(typeof(Scenarios), nameof(Scenarios.Slow), Category = Tier.Full)]
    public void No_read_is_stale_without_the_redundant_rules(Scenario scenario)
    {
        Search search = Search.Run(scenario, dropped: Redundant);
        Assert.That(search.Trace, Is.Null, search.Trace);
    }

    private static Scenario ScenarioThatNeeds(Rule rule) =>
        rule switch
        {
            Rule.NoVoteWhileBound
            or Rule.NoCampaignWhileBound
            or Rule.LeaderPromisesToo
            or Rule.PromiseSurvivesStepDown
            or Rule.StartBinds
            or Rule.QuorumHasPromised
            or Rule.PromiseCountsFromSending => Scenarios.Elections,

            Rule.PromiseSurvivesHigherTerm
            or Rule.LeaseCountsFromRequest
            or Rule.CommitWaitsForReceipt
            or Rule.IndexCoversReceived
            or Rule.IndexCoversGrant
            or Rule.LeaseEndsWithTerm => Scenarios.VoterHolds,

            Rule.GrantSubtractsAgeOfRound or Rule.OwnLeaseHasMargin => Scenarios.Clocks,

            Rule.GrantHasMargin or Rule.LeaderWaitsBeyondMargin => Scenarios.ClocksAndWrites,

            Rule.GrantNamesProcess
            or Rule.OneLeaseForEachMember
            or Rule.LeaseEndsWithProcess
            or Rule.ReleaseStopsReads
            or Rule.ReleaseVoidsEarlierGrants
            or Rule.OldReleaseEndsNothing
            or Rule.ReleaseNamesProcess => Scenarios.Releases,

            Rule.ReceivedBeginsAtLastIndex or Rule.NothingCountableBesideLease or Rule.OwnIndexCoversCountable =>
                Scenarios.Counters,

            Rule.OrderWaitsForLeases or Rule.OrderEndsOwnLease or Rule.NoGrantAfterOrder => Scenarios.Transfer,

            Rule.OwnEntryIsCommitted => Scenarios.SecondLeader,

            Rule.ConfigurationRecalls or Rule.RecalledLeaseTakesNoReceipt => Scenarios.NewVoters,

            Rule.AskOnlyMemberWithConfiguration
            or Rule.StartIgnoresUncommittedConfiguration
            or Rule.ConfigurationVoidsRounds => Scenarios.OffAndOn,

            Rule.PromiseIsAtMostTheBound or Rule.PromiseCountsItsOwnDuration => Scenarios.ShortPromises,

            Rule.PromiseLastsLeadersDuration => Scenarios.LostChange,

            Rule.ReadStaysInsidePrefixes or Rule.CountingStopsAtAwaitedEntry => Scenarios.Prefixes,

            Rule.LeaseKeepsItsPrefixes or Rule.HolderHasConfiguration => Scenarios.FewerKeys,

            Rule.ConfigurationWaitsForHolder => Scenarios.MoreKeys,

            Rule.HolderHasEntryOfTerm => Scenarios.LostPrefixes,

            _ => throw new ArgumentException($"Name the scenario that needs {rule}.", nameof(rule)),
        };
}
