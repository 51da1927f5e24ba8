namespace Loom.Raft.Proposals;

/// <summary>
/// Holds the proposals that wait for a sequence or for a session, and enforces the limits on the writes of this process
/// (rule P5). For that it also counts the payload bytes of all unsettled proposals, queued or not.
/// </summary>
/// <remarks>
/// Proposals that start again after the end of a session go first. An abandoned proposal stays in the queue, and is
/// skipped when its turn comes.
/// </remarks>
internal sealed class ProposalQueue(ReplicaOptions options)
{
    private readonly Queue<Pending> waiting = new();
    private readonly Queue<Pending> restarted = new();
    private long bytes;
    private int waitingWrites;

    public int Count => waitingWrites + restarted.Count;

    /// <summary>
    /// Returns whether a request must be refused, because too many writes or bytes are waiting. A reserved request may
    /// exceed the limits by an eighth, so that a full system can still delete, compact and change members (rule S6).
    /// </summary>
    /// <param name="request">The new request.</param>
    /// <param name="others">The number of proposals that count against the limit but are not in this queue.</param>
    public bool IsFull(ProposalRequest request, int others)
    {
        bool reserved = request.IsReserved;
        int places = options.MaxWaitingProposals + (reserved ? options.MaxWaitingProposals / 8 : 0);
        long room = options.MaxProposalQueueBytes + (reserved ? options.MaxProposalQueueBytes / 8 : 0);
        return waitingWrites + others >= places || bytes + request.Payload.Length > room;
    }

    public void Enqueue(Pending pending)
    {
        Hold(pending);
        waiting.Enqueue(pending);
        waitingWrites += pending.Count;
    }

    /// <summary>
    /// Counts a proposal's bytes against the limit on this process's unsettled writes until <see cref="Release"/>,
    /// without queueing the proposal.
    /// </summary>
    public void Hold(Pending pending) => bytes += pending.Payload.Length;

    /// <summary>
    /// Queues a proposal whose session has ended, ahead of new ones. Its bytes are still counted from the first time.
    /// </summary>
    public void Restart(Pending pending) => restarted.Enqueue(pending);

    /// <summary>Stops counting a proposal's bytes, because it is settled or its caller has left.</summary>
    public void Release(Pending pending) => bytes -= pending.Payload.Length;

    /// <summary>
    /// Removes and returns the next proposal whose caller still waits. Returns null if there is none, or if
    /// <paramref name="window"/> has too few free sequence numbers for its writes.
    /// </summary>
    public Pending? Take(PendingProposals window)
    {
        while (restarted.TryPeek(out Pending? next) || waiting.TryPeek(out next))
        {
            if (next.State == PendingState.Waiting && !window.Fits(next.Count))
            {
                break;
            }

            if (restarted.Count > 0)
            {
                _ = restarted.Dequeue();
            }
            else
            {
                _ = waiting.Dequeue();
                waitingWrites -= next.Count;
            }

            if (next.State == PendingState.Waiting)
            {
                return next;
            }
        }

        return null;
    }

    /// <summary>Calls an action for each queued proposal, including abandoned ones.</summary>
    public void ForEach<T>(T arguments, Action<T, Pending> act)
    {
        foreach (Pending pending in waiting)
        {
            act(arguments, pending);
        }

        foreach (Pending pending in restarted)
        {
            act(arguments, pending);
        }
    }
}
