namespace Loom.Administration;

/// <summary>
/// How far a replica has come with downloading a snapshot, which is a full copy of the data of another member.
/// </summary>
public sealed record SnapshotProgress
{
    /// <summary>The member that sends the snapshot.</summary>
    public required MemberId SourceId { get; init; }

    /// <summary>How many bytes have arrived so far.</summary>
    public required long ReceivedBytes { get; init; }

    /// <summary>The approximate size of the whole snapshot, in bytes.</summary>
    public required long EstimatedTotalBytes { get; init; }
}
