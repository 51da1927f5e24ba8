namespace Loom.Raft.Consensus;

/// <summary>
/// Tracks the appends that the leader has sent to one peer and that are not acknowledged yet. It bounds their number
/// and their bytes, so that a slow peer cannot use up the leader's memory (rule P5).
/// </summary>
internal sealed class Inflights(int maxMessages, long maxBytes)
{
    private readonly Queue<(long Index, long Bytes)> sent = new(maxMessages);
    private long bytes;

    public bool IsFull => sent.Count == maxMessages || bytes >= maxBytes;

    public void Add(long lastIndex, long size)
    {
        if (IsFull)
        {
            throw new InvalidOperationException("an append was sent beyond the window");
        }

        sent.Enqueue((lastIndex, size));
        bytes += size;
    }

    /// <summary>Forgets the appends that end at or before this index, which the peer has acknowledged.</summary>
    public void FreeTo(long index)
    {
        while (sent.Count > 0 && sent.Peek().Index <= index)
        {
            bytes -= sent.Dequeue().Bytes;
        }
    }

    public void Clear()
    {
        sent.Clear();
        bytes = 0;
    }
}
