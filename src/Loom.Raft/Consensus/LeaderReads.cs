namespace Loom.Raft.Consensus;

/// <summary>
/// R1 on the leader. A request gets its response once a CommitQuorum has confirmed a round <i>sent after it arrived</i> and
/// its index has committed. That index covers the first entry of this term, and all that a counter may have
/// acknowledged (E9). A follower that is a quorum together with the leader needs no round.
/// A round for reads is sent at once when none is open. While one is open, new requests share the next round. That
/// round is sent when the open one is confirmed, or one pace after the open one was sent. So a far quorum does not
/// double the wait of the requests, and a near one is not flooded.
/// </summary>
internal sealed class LeaderReads(
    CoreState state,
    LeaderLog log,
    ConfirmationRounds rounds,
    Replicator replicator,
    Counters counters
)
{
    private const long PaceNanoseconds = 2_000_000;

    private readonly ReadIndexQueue queue = new();

    public long NextDeadline =>
        queue.NeedsRoundAfter(rounds.Sent) ? rounds.LastSentAt + PaceNanoseconds : long.MaxValue;

    public void Request(MemberId from, ulong incarnation, ulong context)
    {
        if (queue.IsFull)
        {
            Respond(from, incarnation, context, -1);
            return;
        }

        long index = Math.Max(Math.Max(state.Commit, log.FirstOfTerm), counters.Countable);
        long round = rounds.Sent + 1;
        if (index <= state.Commit && IsConfirmedBy(from))
        {
            Respond(from, incarnation, context, index);
            return;
        }

        queue.Add(new PendingRead(from, incarnation, context, index, round));
        SendRoundIfDue();
        Serve();
    }

    /// <summary>
    /// A request shows that its sender was in this term after the read had begun, as its response to a round would. If
    /// the sender and this leader are a CommitQuorum, no later leader can have been elected before the read.
    /// </summary>
    private bool IsConfirmedBy(MemberId sender)
    {
        if (sender == state.Self || !state.Options.RequestsConfirmReads)
        {
            return false;
        }
        return replicator.IsQuorumWith(sender);
    }

    /// <summary>Sends the round that waiting requests need, unless one is open and was sent just now.</summary>
    public void SendRoundIfDue()
    {
        if (
            queue.NeedsRoundAfter(rounds.Sent)
            && (rounds.AllConfirmed || state.Now >= rounds.LastSentAt + PaceNanoseconds)
        )
        {
            replicator.StartRound(successors: null);
        }
    }

    /// <summary>
    /// Responds to what is confirmed and committed. The log of the next leader might never reach an index that is not
    /// committed, and the read would wait in vain.
    /// </summary>
    public void Serve()
    {
        while (queue.TryTakeConfirmed(rounds.Confirmed, state.Commit, out PendingRead request))
        {
            Respond(request.From, request.Incarnation, request.Context, request.Index);
        }
    }

    /// <summary>Leadership ends or is handed over: nothing that waits may be confirmed any more (R1).</summary>
    public void RefuseAll()
    {
        while (queue.TryTake(out PendingRead request))
        {
            long index = -1;
            Respond(request.From, request.Incarnation, request.Context, index);
        }
    }

    public void Respond(MemberId from, ulong incarnation, ulong context, long index)
    {
        if (from == state.Self)
        {
            state.Output.Reads.Add(new ReadResponse(context, index));
            return;
        }

        state.Send(
            new Message
            {
                Kind = MessageKind.ReadIndexResponse,
                From = state.Self,
                To = from,
                Term = state.Term,
                Index = Math.Max(index, 0),
                Reject = index < 0,
                Context = context,
                Incarnation = incarnation,
            }
        );
    }
}
