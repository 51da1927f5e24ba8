namespace Loom.Administration;

/// <summary>
/// The checksum of the data of one replica (<see cref="ILoomMaintenance.ComputeHashAsync"/>). Healthy members have the
/// same <see cref="Hash"/> if their <see cref="HashedRevision"/> and <see cref="CompactRevision"/> are the same.
/// </summary>
public sealed record HashResult
{
    /// <summary>The CRC-32C of the keys and their history, as etcd's HashKV computes it.</summary>
    public required uint Hash { get; init; }

    /// <summary>
    /// The revision at which the hashed history starts. Its number is -1 if the store was never compacted.
    /// </summary>
    public required Revision CompactRevision { get; init; }

    /// <summary>The newest revision of the replica when the hash was computed.</summary>
    public required Revision Revision { get; init; }

    /// <summary>The revision at which the hashed history ends.</summary>
    public required Revision HashedRevision { get; init; }
}
