using Loom.Raft;

namespace Loom.Administration;

/// <summary>One member's part in a write. A duration is null if it has not ended, or if it is not known.</summary>
/// <param name="Name">The member.</param>
/// <param name="Datacenter">Where it stands.</param>
/// <param name="Role">Its role when the report was made. Only voters count for a commit.</param>
public sealed record MemberWrite(string Name, string Datacenter, MemberRole Role)
{
    /// <summary>It has flushed the write to its disk. False: it had not when it was asked, or it is not known.</summary>
    public bool IsDurable { get; init; }

    /// <summary>
    /// From the beginning of the write until this member had flushed it. It is exact for the member that made the write.
    /// For the others it assumes that a link takes as long in each direction.
    /// </summary>
    public TimeSpan? DurableAfter { get; init; }

    /// <summary>From the beginning of the write until the leader knew of that flush, with the same assumption.</summary>
    public TimeSpan? AcknowledgedAfter { get; init; }

    /// <summary>The entry's way from the leader, and the acknowledgement's way back. Zero on the leader.</summary>
    public TimeSpan? Network { get; init; }

    /// <summary>From the entry's arrival until it was flushed. That includes the wait for an earlier flush.</summary>
    public TimeSpan? Disk { get; init; }

    /// <summary>Why this member's own figures are missing, as a sentence. Null: it responded.</summary>
    public string? Problem { get; init; }
}
