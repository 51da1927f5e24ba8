using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Holds the changes of the members that other members have forwarded to this leader, until each is decided.
/// </summary>
/// <remarks>
/// Each request has one response in a term, and a retry gets that same response. Otherwise a caller that was refused
/// could find its change made after all (rule E4).
/// </remarks>
internal sealed class ForwardedChanges(ReplicaOptions options, RaftCore core, ReplicaEffects effects)
{
    /// <summary>The max number of undecided changes. A further request is ignored, and its member retries.</summary>
    private const int MaxOpen = 64;

    private const int MaxOutcomes = 1024;

    /// <summary>
    /// The number of election timeouts after which a request is dropped if its member has not repeated it. A member
    /// repeats it once in each timeout while its caller waits, and a change must not be made long after its caller has
    /// gone.
    /// </summary>
    private const int MaxSilentTimeouts = 5;

    private readonly List<Open> open = [];
    private readonly Queue<ForwardChangeOutcome> outcomes = [];

    public bool AreNone => open.Count == 0;

    /// <summary>
    /// Takes a change of the members that another member has forwarded, whether it is new or a retry. If the change is
    /// already decided, it sends the same response again.
    /// </summary>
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

    /// <summary>
    /// Calls <paramref name="decide"/> for each open request, oldest first, with the time of its arrival, and sends the
    /// outcome. A request for which the function returns null stays open.
    /// </summary>
    public void Decide(long now, Func<ForwardChange, long, MembershipOutcome?> decide)
    {
        _ = open.RemoveAll(o => now - o.AskedAt > MaxSilentTimeouts * options.ElectionTimeout);
        for (int i = 0; i < open.Count; i++)
        {
            ForwardChange change = open[i].Message;
            MembershipOutcome? decision = Leads(change.Term)
                ? decide(change, open[i].TakenAt)
                : new MembershipOutcome(RaftErrorCode.NotLeader);
            if (decision is { } outcome)
            {
                open.RemoveAt(i--);
                Respond(new ForwardChangeOutcome(options.Id, change.From, change.Term, change.Tag, outcome));
            }
        }
    }

    public void Clear() => open.Clear();

    /// <summary>
    /// Returns whether this member leads in the term of a request. No other leader may decide that request, because its
    /// caller may have got a response from a later leader since.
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
        /// <summary>The time at which the requesting member last sent the request, in ns.</summary>
        public long AskedAt { get; set; }
    }
}
