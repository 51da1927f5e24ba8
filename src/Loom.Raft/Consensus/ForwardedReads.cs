namespace Loom.Raft.Consensus;

/// <summary>
/// Read requests that this member sent to its leader, oldest first. Bounded in number and in time: what the leader does
/// not respond in time, or before the leader changes, is refused here, and the replica asks again.
/// </summary>
internal sealed class ForwardedReads
{
    /// <summary>
    /// Election timeouts for which a response counts: longer than a caller waits. The leader responds once it has committed,
    /// which takes long on slow disks. The replica asks again much sooner, in case the request was lost.
    /// </summary>
    public const int Timeouts = 20;

    private const int Limit = 4096;

    private readonly List<(ulong RequestId, long Deadline)> waiting = [];

    public bool IsFull => waiting.Count >= Limit;

    public long NextDeadline => waiting.Count == 0 ? long.MaxValue : waiting[0].Deadline;

    public void Add(ulong requestId, long deadline) => waiting.Add((requestId, deadline));

    /// <summary>False if it is not awaited (any more).</summary>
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

    /// <summary>Refuses all whose time has come; with <see cref="long.MaxValue"/>, all.</summary>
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
