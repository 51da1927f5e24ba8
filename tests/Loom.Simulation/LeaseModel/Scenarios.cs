using static Loom.Simulation.LeaseModel.Scenario;

namespace Loom.Simulation.LeaseModel;

/// <summary>One search with everything is too large. Each scenario allows the faults that one group of rules is for.</summary>
internal static class Scenarios
{
    private const int Three = A | B | C;

    public static readonly Scenario Elections = new("elections")
    {
        Candidates = B | C,
        Restarting = A | B,
        Restarts = 1,
    };

    public static readonly Scenario VoterHolds = new("a voter holds")
    {
        Holder = B,
        Candidates = C,
        Writes = 1,
    };

    public static readonly Scenario Clocks = new("clocks")
    {
        Configurations = [new(Three, Duration: 3)],
        Drift = 1,
        Candidates = C,
    };

    public static readonly Scenario ClocksAndWrites = new("clocks and writes")
    {
        Configurations = [new(Three, Duration: 2)],
        Drift = 1,
        Terms = 1,
        Writes = 1,
    };

    public static readonly Scenario Releases = new("releases and restarts of the holder")
    {
        Terms = 1,
        Writes = 1,
        Requests = 2,
        HasReleases = true,
        Restarting = D,
        Restarts = 1,
    };

    public static readonly Scenario Counters = new("counters")
    {
        Terms = 1,
        Writes = 2,
        HasCounters = true,
    };

    public static readonly Scenario Transfer = new("transfer") { Targets = B, HasReleases = true };

    public static readonly Scenario RenewedTerm = new("leases after a transfer")
    {
        Targets = B,
        Requests = 2,
        LeaseTerms = (1, 2),
    };

    public static readonly Scenario SecondLeader = new("leases of the second leader")
    {
        LeaseTerms = (2, 2),
        Candidates = B,
        Writes = 2,
    };

    public static readonly Scenario NewVoters = new("D replaces B")
    {
        Configurations = [new(Three, 1), new(A | C | D, 1, Outgoing: Three), new(A | C | D, 1)],
        Holder = B,
        Candidates = C,
    };

    public static readonly Scenario OffAndOn = new("off and on")
    {
        Configurations = [new(Three, 1), new(Three, 0), new(Three, 1)],
        Candidates = C,
        Restarting = B,
        Restarts = 1,
    };

    public static readonly Scenario LostChange = new("a change that is never committed")
    {
        Configurations = [new(Three, 1), new(Three, 0)],
        Requests = 0,
        Terms = 3,
        LeaseTerms = (2, 2),
        Candidates = B | C,
    };

    public static readonly Scenario ShortPromises = new("promises of changing durations, and a restart")
    {
        Configurations = [new(Three, Duration: 2)],
        HasShortPromises = true,
        Candidates = C,
        Restarting = B,
        Restarts = 1,
    };

    public static readonly Scenario ShortPromisesAndClocks = new(
        "promises of changing durations, with clocks and a write"
    )
    {
        Configurations = [new(Three, Duration: 3)],
        HasShortPromises = true,
        Drift = 1,
        Holder = B,
        Writes = 1,
        Candidates = C,
    };

    public static readonly Scenario ManyFaults = new("a transfer, an election, a restart and counters")
    {
        Holder = B,
        LeaseTerms = (1, 2),
        Writes = 1,
        Candidates = C,
        Targets = C,
        Restarting = Three,
        Restarts = 1,
        HasReleases = true,
        HasCounters = true,
    };

    public static readonly Scenario ClocksAndFaults = new("clocks, a write, a restart and an election")
    {
        Configurations = [new(Three, Duration: 3)],
        Drift = 1,
        Holder = B,
        Writes = 1,
        Candidates = C,
        Restarting = A | B,
        Restarts = 1,
    };

    public static readonly Scenario Renewals = Releases with
    {
        Name = "renewals that overlap",
        Restarts = 0,
        Configurations = [new(Three, Duration: 2)],
    };

    public static readonly Scenario ThreeTerms = new("three terms with transfers")
    {
        Terms = 3,
        LeaseTerms = (1, 2),
        Candidates = B | C,
        Targets = B,
    };

    public static readonly Scenario NewVotersAndFaults = NewVoters with
    {
        Name = "D replaces B, with a second leader and counters",
        Holder = D,
        LeaseTerms = (1, 2),
        Candidates = B | C | D,
        HasCounters = true,
    };

    public static readonly Scenario NewDuration = new("a shorter duration, with clocks and a restart")
    {
        Configurations = [new(Three, 3), new(Three, 2)],
        Drift = 1,
        Candidates = C,
        Restarting = B,
        Restarts = 1,
    };

    public static readonly Scenario Prefixes = new("prefixes and counters")
    {
        Configurations = [new(Three, 1, HasPrefixes: true)],
        Terms = 1,
        Writes = 2,
        HasCounters = true,
    };

    public static readonly Scenario FewerKeys = new("from all keys to prefixes")
    {
        Configurations = [new(Three, 1), new(Three, 1, HasPrefixes: true)],
        Terms = 1,
        Writes = 2,
    };

    public static readonly Scenario MoreKeys = new("from prefixes to all keys")
    {
        Configurations = [new(Three, 1, HasPrefixes: true), new(Three, 1)],
        Terms = 1,
        Writes = 1,
    };

    public static readonly Scenario LostPrefixes = new("a change of the prefixes, and a second leader")
    {
        Configurations = [new(Three, 1, HasPrefixes: true), new(Three, 1)],
        LeaseTerms = (2, 2),
        Candidates = B,
        Writes = 2,
        FirstTermWithWrites = 2,
    };

    public static readonly Scenario PrefixesAndRestart = FewerKeys with
    {
        Name = "from all keys to prefixes, with a restart of the holder",
        Holder = B,
        Restarting = B,
        Restarts = 1,
    };

    public static readonly Scenario[] Quick =
    [
        Elections,
        VoterHolds,
        Clocks,
        ClocksAndWrites,
        Releases,
        Counters,
        Transfer,
        RenewedTerm,
        SecondLeader,
        NewVoters,
        OffAndOn,
        LostChange,
        ShortPromises,
        Prefixes,
        FewerKeys,
        MoreKeys,
    ];

    public static readonly Scenario[] Slow = [ThreeTerms, NewDuration, PrefixesAndRestart, LostPrefixes];

    public static readonly Scenario[] Full =
    [
        ManyFaults,
        ClocksAndFaults,
        Renewals,
        NewVotersAndFaults,
        ShortPromisesAndClocks,
    ];
}
