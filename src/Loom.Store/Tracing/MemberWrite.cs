namespace Loom.Administration;

/// <summary>
/// How long one member took to receive a write and flush it to disk. A duration is null if it has not ended, or is not
/// known.
/// </summary>
internal sealed record MemberWrite
{
    /// <summary>The name of the member.</summary>
    public required string Name { get; init; }

    /// <summary>The datacenter of the member.</summary>
    public required string Datacenter { get; init; }

    /// <summary>The role of the member when the report was made. Only voters count for a commit.</summary>
    public required MemberRole Role { get; init; }

    /// <summary>Whether the member is known to have flushed the write to its disk when the report was made.</summary>
    public bool IsDurable { get; init; }

    /// <summary>
    /// The time from the start of the write until this member had flushed it. It is exact for the member that made the
    /// write. For the others it assumes that a link takes as long in each direction.
    /// </summary>
    public TimeSpan? DurableAfter { get; init; }

    /// <summary>
    /// The time from the start of the write until the leader knew that this member had flushed it. It assumes that a
    /// link takes as long in each direction.
    /// </summary>
    public TimeSpan? AcknowledgedAfter { get; init; }

    /// <summary>
    /// The time that the write took from the leader to this member, plus the way back of the acknowledgement. It is
    /// zero on the leader.
    /// </summary>
    public TimeSpan? Network { get; init; }

    /// <summary>
    /// The time from the arrival of the write until this member had flushed it, including the wait for an earlier
    /// flush.
    /// </summary>
    public TimeSpan? Disk { get; init; }

    /// <summary>
    /// Why the figures of this member are missing, as text for people, or null if the member responded.
    /// </summary>
    public string? Problem { get; init; }
}
