namespace Loom.Raft.Proposals;

/// <summary>
/// Proposals that wait for a place in the window or for a session, and the count of payload bytes of everything
/// unsettled: where the bounds of P5 are kept.
/// What restarts after the end of a session goes first. Abandoned ones are skipped when their turn comes.
/// </summary>
internal sealed class ProposalQueue(ReplicaOptions options)
{
    private readonly Queue<Pending> waiting = new();
    private readonly Queue<Pending> restarted = new();
    private long bytes;
    private int waitingWrites;

    public int Count => waitingWrites + restarted.Count;

    /// <summary>The reserve lets a full system still delete, compact and change members (S6).</summary>
    /// <param name="request">What asks for a place.</param>
    /// <param name="others">Proposals that take a place and are not in this queue.</param>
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

    /// <summary>Counts its bytes until <see cref="Release"/>.</summary>
    public void Hold(Pending pending) => bytes += pending.Payload.Length;

    /// <summary>Its bytes are counted already.</summary>
    public void Restart(Pending pending) => restarted.Enqueue(pending);

    /// <summary>Its bytes are free again: the proposal is settled, or its caller does not wait any more.</summary>
    public void Release(Pending pending) => bytes -= pending.Payload.Length;

    /// <summary>The next proposal whose caller still waits, if the window has numbers for it.</summary>
    public Pending? Take(PendingProposals window)
    {
        while ((restarted.Count > 0 ? restarted : waiting) is var queue && queue.TryPeek(out Pending? next))
        {
            if (next.State == PendingState.Waiting && !window.Fits(next.Count))
            {
                break;
            }

            _ = queue.Dequeue();
            waitingWrites -= queue == waiting ? next.Count : 0;
            if (next.State == PendingState.Waiting)
            {
                return next;
            }
        }

        return null;
    }

    /// <summary>Every one that waits; abandoned ones too.</summary>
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
