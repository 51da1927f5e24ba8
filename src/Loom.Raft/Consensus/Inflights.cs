namespace Loom.Raft.Consensus;

/// <summary>
/// Appends sent to one peer and not acknowledged: a queue of (last index, bytes), bounded by count and bytes (P5).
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

    /// <summary>Everything up to this index was acknowledged.</summary>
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
