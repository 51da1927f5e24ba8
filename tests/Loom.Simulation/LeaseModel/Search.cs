using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace Loom.Simulation.LeaseModel;

/// <summary>What shows that a scenario is not safe merely because nothing happens in it.</summary>
[Flags]
internal enum Progress
{
    None = 0,
    LeaderReads = 1,
    HolderReads = 2,

    /// <summary>A write commits while the holder reads by a lease that was granted before that write.</summary>
    CommitBesideLease = 4,
    LeaseInLastConfiguration = 8,
    LeaseInLastLeaseTerm = 16,
    CommitInLastTerm = 32,

    /// <summary>A write outside of the prefixes commits while the holder reads, and has not received that write.</summary>
    CommitWithoutHolder = 64,
}

/// <summary>
/// Visits each reachable state, breadth first, until one breaks the invariant. So a trace is a shortest one.
/// It remembers a state by a hash of 64 bits. Among ten million states, two share a hash with a chance of 3 in a million.
/// </summary>
internal sealed class Search
{
    /// <summary>About 1 GB. A scenario that is larger fails.</summary>
    private const int MaxStates = 20_000_000;

    private readonly Model model;
    private readonly HashSet<ulong> seen = [];

    /// <summary>For each state, in the order of their discovery: the state before it, and which successor it is.</summary>
    private readonly List<(int Parent, int Choice)> origins = [];

    private Search(Model model) => this.model = model;

    public int States => origins.Count;

    /// <summary>Null: no read is stale. Otherwise the steps that lead to one, a line each.</summary>
    public string? Trace { get; private set; }

    public Progress Progress { get; private set; }

    public HashSet<StepKind> Steps { get; } = [];

    public static Search Run(Scenario scenario, Rule dropped = Rule.None)
    {
        Search search = new(new Model(scenario, dropped));
        search.Explore();
        return search;
    }

    private static ulong Hash(ref State s) => XxHash3.HashToUInt64(MemoryMarshal.AsBytes(new Span<State>(ref s)));

    private void Explore()
    {
        State s = Model.Start();
        Queue<State> open = new([s]);
        seen.Add(Hash(ref s));
        origins.Add((-1, 0));
        for (int parent = 0; open.TryDequeue(out s); parent++)
        {
            Span<(Step Step, State State)> successors = model.Successors(ref s);
            for (int choice = 0; choice < successors.Length; choice++)
            {
                ref State next = ref successors[choice].State;
                if (!seen.Add(Hash(ref next)))
                {
                    continue;
                }

                origins.Add((parent, choice));
                if (model.StaleRead(ref next) is { } read)
                {
                    Trace = string.Join('\n', [.. Replay(), read]);
                    return;
                }

                Steps.Add(successors[choice].Step.Kind);
                NoteProgress(ref next);
                open.Enqueue(next);
            }

            if (States > MaxStates)
            {
                throw new InvalidOperationException($"'{model.Scenario}' has too many states. Lower its bounds.");
            }
        }
    }

    private void NoteProgress(ref State s)
    {
        Scenario scenario = model.Scenario;
        Note(Progress.HolderReads, s.Holder.Left > 0);
        Note(Progress.CommitBesideLease, s.Holder.Left > 0 && s.Committed.Length > s.Holder.GrantIndex);
        Note(
            Progress.CommitWithoutHolder,
            s.Holder.Left > 0 && s.Committed.Length > Math.Max(s.Holder.GrantIndex, s.Holder.Received)
        );
        Note(Progress.CommitInLastTerm, s.Committed.Length > 0 && s.Committed.LastTerm == scenario.Terms);
        for (int member = 0; member < State.MaxMembers; member++)
        {
            if (model.HasOwnLease(ref s, member))
            {
                Node leader = s.Nodes[member];
                int last = Array.FindLastIndex(scenario.Configurations, one => one.Duration > 0);
                Note(Progress.LeaderReads, true);
                Note(Progress.LeaseInLastConfiguration, leader.Log.Configuration == last);
                Note(Progress.LeaseInLastLeaseTerm, leader.Term == scenario.LeaseTerms.Last);
            }
        }
    }

    private void Note(Progress progress, bool isMade) => Progress |= isMade ? progress : Progress.None;

    /// <summary>The steps from the start to the newest state.</summary>
    private List<string> Replay()
    {
        Stack<int> choices = new();
        for (int at = origins.Count - 1; at > 0; at = origins[at].Parent)
        {
            choices.Push(origins[at].Choice);
        }

        List<string> lines = [];
        State s = Model.Start();
        foreach (int choice in choices)
        {
            (Step step, s) = model.Successors(ref s)[choice];
            lines.Add($"{lines.Count + 1, 2}. {step.Describe(model.Scenario)}");
        }

        return lines;
    }
}
