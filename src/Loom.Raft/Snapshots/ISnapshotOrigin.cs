namespace Loom.Raft.Snapshots;

/// <summary>
/// What a <see cref="SnapshotSender"/> needs from the replica whose state it sends. Any thread may call it.
/// </summary>
internal interface ISnapshotOrigin
{
    /// <summary>
    /// Returns why this member cannot provide a state at <paramref name="minIndex"/> or later now, or null if it can.
    /// </summary>
    SnapshotRefusal? Refuse(long minIndex);

    /// <summary>Captures the state between two applied batches, while the replica goes on applying.</summary>
    /// <param name="captured">Is called once, on any thread, with the capture or with null if that failed. It may never
    /// be called if the member is closing. It must return quickly, because other work waits for that thread.</param>
    void Capture(Action<CapturedSnapshot?> captured);
}
