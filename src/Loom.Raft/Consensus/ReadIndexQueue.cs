namespace Loom.Raft.Consensus;

/// <summary>
/// Holds the requests for a read index that wait on the leader, in the order of their arrival (rule R1).
/// </summary>
/// <remarks>
/// Each request has the index that its read must see, and the first round that is sent after its arrival. Requests that
/// arrive together share that round. If the queue is full, a request is refused, and its replica asks again.
/// </remarks>
internal sealed class ReadIndexQueue
{
    private const int MaxRequests = 4096;

    private readonly Queue<PendingRead> requests = new();
    private long newestRound;

    public bool IsFull => requests.Count >= MaxRequests;

    /// <summary>
    /// Returns whether some request for a read index waits for a later round of heartbeats than this one.
    /// </summary>
    public bool NeedsRoundAfter(long sentRound) => requests.Count > 0 && newestRound > sentRound;

    public void Add(in PendingRead request)
    {
        requests.Enqueue(request);
        newestRound = request.Round;
    }

    /// <summary>
    /// Takes the oldest request for a read index if a quorum has confirmed its round of heartbeats, and its index is
    /// committed.
    /// </summary>
    public bool TryTakeConfirmed(long confirmedRound, long commit, out PendingRead request)
    {
        if (requests.TryPeek(out request) && request.Round <= confirmedRound && request.Index <= commit)
        {
            requests.Dequeue();
            return true;
        }

        return false;
    }

    /// <summary>
    /// Takes the oldest request for a read index, whether a quorum has confirmed the leader for it or not, so that it
    /// can be refused when leadership ends.
    /// </summary>
    public bool TryTake(out PendingRead request) => requests.TryDequeue(out request);
}

/// <summary>
/// A request for a read index that waits on the leader. It is answered with <paramref name="Index"/> once that is
/// committed and a quorum has responded to the round of heartbeats with the number <paramref name="Round"/>.
/// </summary>
internal readonly record struct PendingRead(MemberId From, ulong Incarnation, ulong RequestId, long Index, long Round);
