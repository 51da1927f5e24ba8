namespace Loom.Raft.Snapshots;

/// <summary>
/// A captured state that one receiver is downloading, or may come back for after a broken connection (rule S4).
/// </summary>
/// <remarks>
/// Only one thread sends it at a time. <see cref="Sending"/> marks that, under the lock of the sender. The capture
/// remembers the recent positions that the receiver may have reached, so that a request to resume is checked against
/// the bytes that were really sent.
/// </remarks>
internal sealed class OutboundSnapshot(MemberId receiver, long since)
{
    // The remembered positions must cover what is in flight when a connection breaks. Usual socket buffers of 10 MiB
    // hold 170 chunks. The limit in bytes is for long cursors.
    private const int MaxPositions = 4096;
    private const int MaxCursorBytes = 4 * 1024 * 1024;

    private readonly LinkedList<TransferPosition> trail = new();
    private long cursorBytes;

    public MemberId Receiver { get; } = receiver;

    /// <summary>
    /// When the snapshot was requested. Its age is limited, because compaction waits for it (rule S4).
    /// </summary>
    public long Since { get; } = since;

    /// <summary>The captured state that is sent to the receiver, or null until the replica has provided it.</summary>
    public CapturedSnapshot? Captured { get; set; }

    /// <summary>True while a thread sends this snapshot, or waits for its capture.</summary>
    public bool Sending { get; set; } = true;

    /// <summary>When the last thread stopped sending this snapshot.</summary>
    public long IdleSince { get; set; }

    /// <summary>The position up to which the snapshot has been sent.</summary>
    public TransferPosition Position { get; private set; } = TransferPosition.Start;

    /// <summary>
    /// Notes that one more chunk of the snapshot is sent, and remembers the position after it, so that the transfer can
    /// resume there.
    /// </summary>
    public void Advance(StateChunk chunk)
    {
        Position = Position.After(chunk);
        trail.AddLast(Position);
        cursorBytes += Position.Cursor.Length;
        while (trail.Count > MaxPositions || (cursorBytes > MaxCursorBytes && trail.Count > 1))
        {
            Forget(trail.First!);
        }
    }

    /// <summary>
    /// Rewinds the transfer of the snapshot to the position that the receiver has reached. Returns false if the
    /// transfer never passed that position, or passed it too long ago.
    /// </summary>
    public bool ReturnTo(TransferPosition position)
    {
        if (position.IsSame(TransferPosition.Start))
        {
            trail.Clear();
            cursorBytes = 0;
            Position = TransferPosition.Start;
            return true;
        }
        LinkedListNode<TransferPosition>? node = trail.Last;
        while (node is not null && node.Value.Chunks > position.Chunks)
        {
            node = node.Previous;
        }
        if (node is null || !node.Value.IsSame(position))
        {
            return false;
        }
        while (trail.Last != node)
        {
            Forget(trail.Last!);
        }
        Position = node.Value;
        return true;
    }

    private void Forget(LinkedListNode<TransferPosition> node)
    {
        cursorBytes -= node.Value.Cursor.Length;
        trail.Remove(node);
    }
}
