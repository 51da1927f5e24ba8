namespace Loom.Raft.Consensus;

/// <summary>Holds the requests for a read index that this member has sent to its leader, oldest first.</summary>
/// <remarks>
/// They are bounded in number and in time. A request that the leader has not answered in time, or before the leader
/// changes, is refused here, and the replica asks again.
/// </remarks>
internal sealed class ForwardedReads
{
    /// <summary>
    /// The number of election timeouts for which a response still counts, which is longer than a caller waits. The
    /// leader responds only once the read index is committed, and that takes long on slow disks. The replica retries
    /// much sooner, in case the request was lost.
    /// </summary>
    public const int Timeouts = 20;

    private const int MaxRequests = 4096;

    private readonly List<(ulong RequestId, long Deadline)> waiting = [];

    public bool IsFull => waiting.Count >= MaxRequests;

    public long NextDeadline => waiting.Count == 0 ? long.MaxValue : waiting[0].Deadline;

    public void Add(ulong requestId, long deadline) => waiting.Add((requestId, deadline));

    /// <summary>
    /// Stops waiting for a request. Returns false if that request is unknown, or was already answered or refused.
    /// </summary>
    public bool Remove(ulong requestId)
    {
        // Responses come in the order of the requests, so the first is nearly always the one.
        for (int i = 0; i < waiting.Count; i++)
        {
            if (waiting[i].RequestId == requestId)
            {
                waiting.RemoveAt(i);
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Removes each request whose deadline is at or before <paramref name="now"/>, and adds its refusal to a list. Pass
    /// long.MaxValue to refuse all.
    /// </summary>
    public void Refuse(long now, List<ReadResponse> into)
    {
        int due = 0;
        while (due < waiting.Count && waiting[due].Deadline <= now)
        {
            into.Add(new ReadResponse(waiting[due].RequestId, ReadResponse.Refused));
            due++;
        }

        waiting.RemoveRange(0, due);
    }
}
