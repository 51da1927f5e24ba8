namespace Loom.Raft.Snapshots;

/// <summary>The first message of a transfer, in which the receiver says which snapshot it needs.</summary>
/// <param name="MinIndex">The lowest index that the snapshot must reach (rule S4).</param>
/// <param name="Resume">The id of the manifest whose transfer is to be resumed, or 0 to ask for a new capture.</param>
/// <param name="Position">The position up to which the receiver already has the chunks.</param>
internal sealed record SnapshotRequest(long MinIndex, ulong Resume, TransferPosition Position);

/// <summary>The message with which a source refuses a transfer, or aborts one that is under way.</summary>
/// <param name="Reason">Why the source refuses.</param>
/// <param name="Text">The reason in words, for the log.</param>
/// <param name="Bytes">With <see cref="RefusalReason.Fetching"/>, how much of its own snapshot the source has
/// downloaded, so that a member that waits for it can see the progress.</param>
internal sealed record SnapshotRefusal(RefusalReason Reason, string Text, long Bytes = 0);

/// <summary>
/// Why a source refuses to send a snapshot. The numbers are sent between members, so never change them.
/// </summary>
internal enum RefusalReason : byte
{
    /// <summary>The source already serves as many receivers as it may (rule S4).</summary>
    Busy = 1,

    /// <summary>
    /// The source is downloading a snapshot itself. If it is in the receiver's datacenter, the receiver asks it again
    /// later (rule S4).
    /// </summary>
    Fetching = 2,

    /// <summary>The source's state is older than the receiver needs (rule S4).</summary>
    TooOld = 3,

    /// <summary>The source has failed, or its state is damaged.</summary>
    Failed = 4,

    /// <summary>
    /// The source no longer has the captured snapshot whose transfer is to be resumed, or does not know the receiver's
    /// position in it. The receiver must start over.
    /// </summary>
    Unknown = 5,

    /// <summary>
    /// The source has held the captured snapshot for the maximum time (rule S4). The receiver must start over.
    /// </summary>
    Expired = 6,

    /// <summary>The source is closing, or has not formed its cluster yet.</summary>
    Closing = 7,
}

/// <summary>The message with which a source accepts a request. The chunks follow it.</summary>
/// <param name="EstimatedBytes">The approximate size of the whole state.</param>
/// <param name="Manifest">The encoded manifest. It is empty if a transfer is resumed, because the receiver already has
/// it.</param>
internal sealed record SnapshotOffer(long EstimatedBytes, ReadOnlyMemory<byte> Manifest)
{
    /// <inheritdoc cref="IStateSnapshot.Memory"/>
    public LoadMemory Memory { get; init; }

    public static SnapshotOffer Of(IStateSnapshot state, ReadOnlyMemory<byte> manifest) =>
        new(state.EstimatedBytes, manifest) { Memory = state.Memory };
}

/// <summary>
/// The message that the source sends after the last chunk. If the receiver has counted the same, it responds with an
/// empty SnapshotDone frame.
/// </summary>
/// <param name="Chunks">The number of chunks that were sent.</param>
/// <param name="Bytes">The number of bytes of state in those chunks.</param>
/// <param name="Hash">The hash of all chunks (see <see cref="TransferPosition"/>).</param>
internal readonly record struct SnapshotEnd(long Chunks, long Bytes, UInt128 Hash);
