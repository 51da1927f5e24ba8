using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// On the leader: changes of the members that other members' callers ask for. Each has one response in a term. A request
/// that is repeated gets the same one: a caller that was refused must not find its change made after all.
/// </summary>
internal sealed class ForwardedChanges(ReplicaOptions options, RaftCore core, ReplicaEffects effects)
{
    /// <summary>Changes that the leader works on at a time; one more waits at its member.</summary>
    private const int MaxOpen = 64;

    private const int MaxOutcomes = 1024;

    /// <summary>
    /// A member asks once in each election timeout while its caller waits. One that has not asked for so many of them
    /// has no caller any more, and a change must not be made long after its caller has gone.
    /// </summary>
    private const int Timeout = 5;

    private readonly List<Open> open = [];
    private readonly Queue<ForwardChangeOutcome> outcomes = [];

    public bool AreNone => open.Count == 0;

    public void Take(long now, ForwardChange message)
    {
        foreach (ForwardChangeOutcome known in outcomes)
        {
            if (known.To == message.From && known.Tag == message.Tag && known.Term == message.Term)
            {
                effects.Forward.Add(known);
                return;
            }
        }

        if (open.Find(o => o.Message.From == message.From && o.Message.Tag == message.Tag) is { } waiting)
        {
            waiting.AskedAt = now;
        }
        else if (open.Count < MaxOpen)
        {
            open.Add(new Open(message, now) { AskedAt = now });
        }
    }

    /// <summary>Asks for a decision of each, in the order in which they came; null: not yet.</summary>
    public void Decide(long now, Func<ForwardChange, long, MembershipOutcome?> decide)
    {
        _ = open.RemoveAll(o => now - o.AskedAt > Timeout * options.ElectionTimeout);
        for (int i = 0; i < open.Count; i++)
        {
            ForwardChange change = open[i].Message;
            if (
                (
                    Leads(change.Term)
                        ? decide(change, open[i].TakenAt)
                        : new MembershipOutcome(RaftErrorCode.NotLeader)
                ) is
                { } outcome
            )
            {
                open.RemoveAt(i--);
                Respond(new ForwardChangeOutcome(options.Id, change.From, change.Term, change.Tag, outcome));
            }
        }
    }

    public void Clear() => open.Clear();

    /// <summary>
    /// A request to the leader of another term may have got its response from a later leader since, and its caller, too.
    /// </summary>
    private bool Leads(long term)
    {
        return core.Role == RaftRole.Leader && core.Term == term;
    }

    private void Respond(ForwardChangeOutcome outcome)
    {
        effects.Forward.Add(outcome);
        outcomes.Enqueue(outcome);
        if (outcomes.Count > MaxOutcomes)
        {
            _ = outcomes.Dequeue();
        }
    }

    private sealed record Open(ForwardChange Message, long TakenAt)
    {
        /// <summary>When its member asked last.</summary>
        public long AskedAt { get; set; }
    }
}
