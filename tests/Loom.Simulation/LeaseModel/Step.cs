namespace Loom.Simulation.LeaseModel;

internal enum StepKind : byte
{
    Write,
    WriteOutside,
    Configure,
    TakeAppend,
    Commit,
    MakeCountable,
    Count,
    StepDown,
    LearnTerm,
    Campaign,
    Vote,
    Win,
    BeginTransfer,
    Order,
    GiveUpTransfer,
    TakeOrder,
    RenewTerm,
    SendRound,
    Promise,
    Ask,
    Grant,
    TakeGrant,
    TakeReceipt,
    Release,
    TakeRelease,
    Tick,
    Drift,
    Restart,
}

/// <summary>What led from one state to the next, for the trace. The text of each kind shows what X, Y and Z are.</summary>
internal readonly record struct Step(StepKind Kind, int Member = 0, int X = 0, int Y = 0, int Z = 0)
{
    public static char Name(int member) => (char)('A' + member);

    public static string Names(int members) =>
        string.Join(", ", Enumerable.Range(0, State.MaxMembers).Where(m => (members & (1 << m)) != 0).Select(Name));

    public string Describe(Scenario scenario) =>
        Kind switch
        {
            StepKind.Tick => "One tick passes on all clocks.",
            StepKind.Drift => $"One tick passes only on the clocks of {Names(X)}.",
            StepKind.Count => $"A counter of term {Y} commits entry {X}.",
            StepKind.Configure => $"{Name(Member)} appends entry {X}: {Describe(scenario.Configurations[Y])}.",
            _ => $"{Name(Member)} {Action}.",
        };

    private string Action =>
        Kind switch
        {
            StepKind.Write => $"appends entry {X}, a write",
            StepKind.WriteOutside => $"appends entry {X}, a write outside of the prefixes",
            StepKind.TakeAppend => $"receives the log of term {Y} up to entry {X}",
            StepKind.Commit => $"commits entry {X}",
            StepKind.MakeCountable => $"makes entry {X} countable",
            StepKind.StepDown => "steps down",
            StepKind.LearnTerm => $"hears of term {X}",
            StepKind.Campaign => $"campaigns for term {X}",
            StepKind.Vote => $"votes for {Name(X)}",
            StepKind.Win => $"wins term {Y}, and appends entry {X}",
            StepKind.BeginTransfer => "begins a transfer of leadership",
            StepKind.Order => $"sends TimeoutNow to {Name(X)}",
            StepKind.GiveUpTransfer => "gives up the transfer",
            StepKind.TakeOrder => $"receives TimeoutNow, and campaigns for term {X}",
            StepKind.RenewTerm => $"campaigns for term {X} by its own order",
            StepKind.SendRound => $"sends a round that asks for promises of {Ticks(X)}",
            StepKind.Promise => $"receives a round of term {Y}, and promises for {Ticks(X)}",
            StepKind.Ask => $"sends request {X + 1} for a lease",
            StepKind.Grant => $"grants request {X + 1} for {Ticks(Y)}, with index {Z}",
            StepKind.TakeGrant => $"receives a grant of request {X + 1} with index {Z}, and may read for {Ticks(Y)}",
            StepKind.TakeReceipt => $"receives a receipt for entry {X}",
            StepKind.Release => $"releases its lease, and names request {X + 1}",
            StepKind.TakeRelease => $"receives the release that names request {X + 1}",
            StepKind.Restart => $"restarts, and is bound for {Ticks(X)}",
            _ => throw new InvalidOperationException($"{Kind} has no text"),
        };

    private static string Ticks(int count) => count == 1 ? "1 tick" : $"{count} ticks";

    private static string Describe(Voting voting) =>
        $"the voters are {Names(voting.Voters)}{(voting.IsJoint ? $" jointly with {Names(voting.Outgoing)}" : "")}, and L is {voting.Duration}{(voting.HasPrefixes ? ", for the prefixes only" : "")}";
}
