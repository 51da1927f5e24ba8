namespace Loom.Simulation.LeaseModel;

/// <summary>The clauses of G1 to G5, and of G9. A search may drop any of them.</summary>
[Flags]
internal enum Rule : long
{
    None = 0,

    // G1
    NoVoteWhileBound = 1L << 0,
    NoCampaignWhileBound = 1L << 1,
    LeaderPromisesToo = 1L << 2,
    PromiseSurvivesStepDown = 1L << 3,
    PromiseSurvivesHigherTerm = 1L << 4,
    PromiseLastsLeadersDuration = 1L << 5,
    AskOnlyMemberWithConfiguration = 1L << 6,
    StartBinds = 1L << 7,
    StartIgnoresUncommittedConfiguration = 1L << 8,
    PromiseIsAtMostTheBound = 1L << 42,

    // G1 and G2 both say this: the leader asks for promises, and grants, only under a committed configuration.
    ConfigurationIsCommitted = 1L << 9,

    // G2
    OwnEntryIsCommitted = 1L << 10,
    ConfigurationIsNotJoint = 1L << 11,
    QuorumHasPromised = 1L << 12,
    PromiseCountsFromSending = 1L << 13,
    PromiseCountsItsOwnDuration = 1L << 43,
    ConfigurationVoidsRounds = 1L << 14,
    GrantSubtractsAgeOfRound = 1L << 15,
    LeaseCountsFromRequest = 1L << 16,
    GrantHasMargin = 1L << 17,
    OwnLeaseHasMargin = 1L << 18,
    GrantNamesProcess = 1L << 19,
    OneLeaseForEachMember = 1L << 20,

    // G3
    CommitWaitsForReceipt = 1L << 21,
    ReceivedBeginsAtLastIndex = 1L << 22,
    ReceiptNamesProcess = 1L << 23,
    LeaderWaitsBeyondMargin = 1L << 24,
    NothingCountableBesideLease = 1L << 25,

    // G4
    IndexCoversReceived = 1L << 26,
    IndexCoversGrant = 1L << 27,
    OwnIndexCoversCountable = 1L << 28,
    LeaseEndsWithTerm = 1L << 29,
    LeaseEndsWithProcess = 1L << 30,

    // G5
    RecalledLeaseIsNotRenewed = 1L << 31,
    RecalledLeaseTakesNoReceipt = 1L << 32,
    ReleaseStopsReads = 1L << 33,
    ReleaseVoidsEarlierGrants = 1L << 34,
    OldReleaseEndsNothing = 1L << 35,
    ReleaseNamesProcess = 1L << 36,
    ConfigurationRecalls = 1L << 37,
    TransferRecalls = 1L << 38,
    OrderWaitsForLeases = 1L << 39,
    OrderEndsOwnLease = 1L << 40,
    NoGrantAfterOrder = 1L << 41,

    // G9
    ReadStaysInsidePrefixes = 1L << 44,
    ConfigurationWaitsForHolder = 1L << 45,
    LeaseKeepsItsPrefixes = 1L << 46,
    HolderHasConfiguration = 1L << 47,
    HolderHasEntryOfTerm = 1L << 48,
    CountingStopsAtAwaitedEntry = 1L << 49,
}
