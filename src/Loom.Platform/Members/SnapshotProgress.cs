namespace Loom.Administration;

/// <summary>
/// How far a replica has come with downloading a snapshot, which is a full copy of the data of another member.
/// </summary>
public sealed record SnapshotProgress
{
    internal SnapshotProgress(MemberId sourceId, long receivedBytes, long estimatedTotalBytes)
    {
        SourceId = sourceId;
        ReceivedBytes = receivedBytes;
        EstimatedTotalBytes = estimatedTotalBytes;
    }

    /// <summary>The member that sends the snapshot.</summary>
    public MemberId SourceId { get; }

    /// <summary>How many bytes have arrived so far.</summary>
    public long ReceivedBytes { get; }

    /// <summary>The approximate size of the whole snapshot, in bytes.</summary>
    public long EstimatedTotalBytes { get; }
}
