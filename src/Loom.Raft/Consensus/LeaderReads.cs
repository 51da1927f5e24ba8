namespace Loom.Raft.Consensus;

/// <summary>
/// Tells a member how far it must have applied the log before it may serve a linearizable read. That index is the read
/// index of Raft (rule R1).
/// </summary>
/// <remarks>
/// <para>The leader's commit index alone is not a safe answer. The others may have elected a new leader and
/// acknowledged writes, while this one was cut off or paused. So the leader notes the index when a request arrives, and
/// then proves that it still leads: it sends a round of heartbeats, and waits until a quorum has responded.</para>
/// <para>A request is answered only when both of these hold:</para>
/// <list type="bullet">
/// <item>A quorum has confirmed a round that was sent <i>after</i> the request arrived. An earlier round proves
/// nothing about the time of the request. No round is needed if the sender and the leader are a quorum by themselves,
/// because the request is then its sender's confirmation (<see cref="IsConfirmedBy"/>).</item>
/// <item>The noted index is committed. It covers the first entry of this term, and with it all that earlier leaders
/// committed. It also covers entries that a member far from the leader may already have acknowledged, because it
/// has counted the voters' flushes itself (rule E9).</item>
/// </list>
/// <para>Many requests share a round. If no round is open, one is sent at once. Otherwise the next round is sent when
/// the open one is confirmed, or 2 ms after it was sent. So a far quorum does not double the wait, and a near one is
/// not flooded.</para>
/// </remarks>
internal sealed class LeaderReads(
    CoreState state,
    LeaderLog log,
    ConfirmationRounds rounds,
    Replicator replicator,
    Counters counters
)
{
    private const long RoundSpacingNanoseconds = 2_000_000;

    private readonly ReadIndexQueue queue = new();

    /// <summary>
    /// When <see cref="SendRoundIfDue"/> must be called, or long.MaxValue if no waiting read needs a new round of
    /// heartbeats.
    /// </summary>
    public long NextDeadline =>
        queue.NeedsRoundAfter(rounds.Sent) ? rounds.LastSentAt + RoundSpacingNanoseconds : long.MaxValue;

    /// <summary>
    /// Takes a request for a read index, from this member or another. It is refused if 4,096 are waiting.
    /// </summary>
    public void Request(MemberId from, ulong incarnation, ulong requestId)
    {
        if (queue.IsFull)
        {
            Respond(from, incarnation, requestId, ReadResponse.Refused);
            return;
        }

        long index = Math.Max(Math.Max(state.Commit, log.FirstOfTerm), counters.Countable);
        long round = rounds.Sent + 1;
        if (index <= state.Commit && IsConfirmedBy(from))
        {
            Respond(from, incarnation, requestId, index);
            return;
        }

        queue.Add(new PendingRead(from, incarnation, requestId, index, round));
        SendRoundIfDue();
        Serve();
    }

    /// <summary>
    /// Sends the round of heartbeats that waiting requests for a read index need, unless another round is unconfirmed
    /// and was sent just now.
    /// </summary>
    public void SendRoundIfDue()
    {
        bool isDue = rounds.AllConfirmed || state.Now >= rounds.LastSentAt + RoundSpacingNanoseconds;
        if (isDue && queue.NeedsRoundAfter(rounds.Sent))
        {
            replicator.StartRound(successors: null);
        }
    }

    /// <summary>
    /// Answers each request for a read index whose round of heartbeats a quorum has confirmed, and whose index is
    /// committed. An uncommitted index would be no use: the next leader's log might never reach it, and the read would
    /// wait in vain.
    /// </summary>
    public void Serve()
    {
        while (queue.TryTakeConfirmed(rounds.Confirmed, state.Commit, out PendingRead request))
        {
            Respond(request.From, request.Incarnation, request.RequestId, request.Index);
        }
    }

    /// <summary>
    /// Refuses all waiting requests, because this member steps down or hands over. Their senders ask again.
    /// </summary>
    public void RefuseAll()
    {
        while (queue.TryTake(out PendingRead request))
        {
            Respond(request.From, request.Incarnation, request.RequestId, ReadResponse.Refused);
        }
    }

    /// <summary>Sends a read index, or <see cref="ReadResponse.Refused"/>, to the member that asked.</summary>
    public void Respond(MemberId to, ulong incarnation, ulong requestId, long index)
    {
        if (to == state.Self)
        {
            state.Output.Reads.Add(new ReadResponse(requestId, index));
            return;
        }

        state.Send(
            new ReadIndexResponse(state.Self, to, state.Term)
            {
                Incarnation = incarnation,
                RequestId = requestId,
                ReadIndex = index,
            }
        );
    }

    /// <summary>
    /// Returns whether a request for a read index itself proves that this member still leads, which saves a round of
    /// heartbeats. A request shows that its sender was in this term after the read had started. If the sender and this
    /// leader are a quorum, as two of three voters are, no later leader can have been elected before the read.
    /// </summary>
    private bool IsConfirmedBy(MemberId sender)
    {
        if (sender == state.Self || !state.Options.RequestsConfirmReads)
        {
            return false;
        }

        return replicator.IsQuorumWith(sender);
    }
}
