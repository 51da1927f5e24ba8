using System.Numerics;
using System.Runtime.InteropServices;

namespace Loom.Simulation.LeaseModel;

/// <summary>
/// The rules G1 to G5 and G9 of protocol.md as a transition system, with the invariant. It shares no code with the product.
/// The steps stand in <see cref="RaftSteps"/>, <see cref="ElectionSteps"/>, <see cref="LeaseSteps"/> and
/// <see cref="TimeSteps"/>.
/// </summary>
internal sealed class Model(Scenario scenario, Rule dropped)
{
    private readonly List<(Step Step, State State)> successors = [];

    public Scenario Scenario { get; } = scenario;

    public int Holder { get; } = BitOperations.TrailingZeroCount(scenario.Holder);

    /// <summary>The members that vote in any configuration, as bits. The logs of the others do not matter.</summary>
    public int Voters { get; } = scenario.Configurations.Aggregate(0, (all, one) => all | one.Voters);

    /// <inheritdoc cref="Scenario.HasPrefixes"/>
    public bool HasPrefixes { get; } = scenario.HasPrefixes;

    public int LongestDuration { get; } =
        scenario.Configurations.Max(one => one.Duration) + (dropped.HasFlag(Rule.PromiseIsAtMostTheBound) ? 1 : 0);

    public static State Start()
    {
        State start = default;
        foreach (ref Node node in start.Nodes)
        {
            (node.Term, node.HasVoted) = (1, true);
        }

        start.Nodes[0].Role = Role.Leader;
        return start;
    }

    public static bool Has(int members, int member) => (members & (1 << member)) != 0;

    public bool Keeps(Rule rule) => (dropped & rule) == 0;

    public Voting VotingOf(Log log) => Scenario.Configurations[log.Configuration];

    public int Margin(Rule rule) => Keeps(rule) ? Scenario.Drift : 0;

    /// <summary>Each step that is possible in this state, with its result. Valid until the next call.</summary>
    public Span<(Step Step, State State)> Successors(ref State s)
    {
        successors.Clear();
        RaftSteps.Add(this, ref s);
        ElectionSteps.Add(this, ref s);
        LeaseSteps.Add(this, ref s);
        TimeSteps.Add(this, ref s);
        Span<(Step Step, State State)> all = CollectionsMarshal.AsSpan(successors);
        foreach (ref (Step Step, State State) one in all)
        {
            ForgetUnused(ref one.State);
        }

        return all;
    }

    /// <summary>Adds a successor as a copy of the state. The caller changes it before it adds the next.</summary>
    public ref State Next(ref State s, Step step)
    {
        CollectionsMarshal.SetCount(successors, successors.Count + 1);
        ref (Step Step, State State) next = ref CollectionsMarshal.AsSpan(successors)[^1];
        next.Step = step;
        next.State = s;
        return ref next.State;
    }

    /// <summary>The invariant. Null: it holds. Otherwise the stale read, in words.</summary>
    public string? StaleRead(ref State s)
    {
        if (s.Holder.Left > 0)
        {
            int index = Math.Max(
                Keeps(Rule.IndexCoversGrant) ? s.Holder.GrantIndex : 0,
                Keeps(Rule.IndexCoversReceived) ? s.Holder.Received : 0
            );
            if (Misses(ref s, s.Holder.Term, index) && !MissesOnlyOtherKeys(ref s, index))
            {
                return $"{Step.Name(Holder)} reads by its lease with index {index}, {Missed(s.Committed)}";
            }
        }

        for (int member = 0; member < State.MaxMembers; member++)
        {
            if (HasOwnLease(ref s, member))
            {
                ref Leadership own = ref s.Of(s.Nodes[member].Term);
                int index = Math.Max(own.Commit, Keeps(Rule.OwnIndexCoversCountable) ? own.Countable : (byte)0);
                if (Misses(ref s, s.Nodes[member].Term, index))
                {
                    return $"{Step.Name(member)} reads by its own lease with index {index}, {Missed(s.Committed)}";
                }
            }
        }

        return null;
    }

    /// <summary>Each promise that was sent may have arrived, so the leader's own lease is as long as it can be.</summary>
    public bool HasOwnLease(ref State s, int member) =>
        s.Nodes[member].Role == Role.Leader
        && (!Keeps(Rule.OrderEndsOwnLease) || s.Of(s.Nodes[member].Term) is { IsTransferring: false, Ordered: 0 })
        && Promised(ref s, s.Nodes[member].Term) > Margin(Rule.OwnLeaseHasMargin);

    /// <summary>G2: ticks until the latest s + d on which the leader of this term may build a lease. 0: none.</summary>
    public int Promised(ref State s, int term)
    {
        ref Leadership own = ref s.Of(term);
        Voting voting = VotingOf(own.Log);
        if (
            voting.Duration == 0
            || (Keeps(Rule.OwnEntryIsCommitted) && own.Log.TermAt(own.Commit) != term)
            || (Keeps(Rule.ConfigurationIsCommitted) && own.Commit < own.Log.ConfigurationIndex)
            || (Keeps(Rule.ConfigurationIsNotJoint) && voting.IsJoint)
        )
        {
            return 0;
        }

        return Keeps(Rule.QuorumHasPromised)
            ? voting.Reached(own.Promises)
            : Math.Max(Math.Max(own.Promises[0], own.Promises[1]), Math.Max(own.Promises[2], own.Promises[3]));
    }

    /// <summary>The member becomes a follower in this term, which is its own or a later one.</summary>
    public void Follow(ref State s, int member, int term)
    {
        ref Node node = ref s.Nodes[member];
        if (node.Role == Role.Leader)
        {
            // What others can still use stays: its appends, its orders, and what counters need.
            ref Leadership own = ref s.Of(node.Term);
            own = new Leadership
            {
                Log = own.Log,
                Ordered = own.Ordered,
                Countable = own.Countable,
                Matches = own.Matches,
            };
            node.Bound = Keeps(Rule.PromiseSurvivesStepDown) ? node.Bound : (byte)0;
        }

        (node.Role, node.Votes) = (Role.Follower, 0);
        if (term > node.Term)
        {
            (node.Term, node.HasVoted) = ((byte)term, false);
            node.Bound = Keeps(Rule.PromiseSurvivesHigherTerm) ? node.Bound : (byte)0;
            if (member == Holder)
            {
                (s.Holder.Released, s.Holder.GrantIndex, s.Holder.Received) = (s.Holder.Asked, 0, 0);
                s.Holder.Left = Keeps(Rule.LeaseEndsWithTerm) ? (byte)0 : s.Holder.Left;
            }
        }
    }

    /// <summary>G7 looks at the entries up to the index, so these must be the committed ones, too.</summary>
    private static bool Misses(ref State s, int term, int index) =>
        !s.Of(term).Log.Prefix(index).StartsWith(s.Committed);

    /// <summary>
    /// G9: the holder reads only the prefixes of the newest configuration in its own log. It may miss writes outside of
    /// them, and nothing else.
    /// </summary>
    private bool MissesOnlyOtherKeys(ref State s, int index)
    {
        bool isFresh =
            Keeps(Rule.ReadStaysInsidePrefixes)
            && VotingOf(s.Nodes[Holder].Log).HasPrefixes
            && s.Committed.StartsWith(s.Of(s.Holder.Term).Log.Prefix(index));
        for (int missed = index + 1; isFresh && missed <= s.Committed.Length; missed++)
        {
            isFresh = s.Committed.IsOutside(missed);
        }

        return isFresh;
    }

    private static string Missed(Log committed) =>
        $"and misses the committed entry {committed.Length} of term {committed.LastTerm}.";

    /// <summary>Clears what no later step can use. States that differ only there are one state.</summary>
    private void ForgetUnused(ref State s)
    {
        int led = 0;
        foreach (ref Node node in s.Nodes)
        {
            led |= node.Role == Role.Leader ? 1 << node.Term : 0;
        }

        for (int term = 1; term <= Scenario.Terms; term++)
        {
            if (!Has(led, term) && s.Of(term).Countable <= s.Committed.Length)
            {
                (s.Of(term).Countable, s.Of(term).Matches) = (0, default);
            }
        }

        foreach (ref Request request in s.Requests)
        {
            if (!Has(led, request.Term))
            {
                request =
                    request.Grants == 0
                        ? default
                        : request with
                        {
                            Age = 0,
                            Receipt = 0,
                            ReceivedBefore = 0,
                            IsReleased = false,
                        };
            }
        }

        s.Holder.Term = s.Holder.Left == 0 ? (byte)0 : s.Holder.Term;
    }
}
