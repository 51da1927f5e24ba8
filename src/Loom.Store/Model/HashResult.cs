namespace Loom.Administration;

/// <summary>Result of a hash.</summary>
public sealed record HashResult
{
    /// <summary>crc32c as etcd computes it.</summary>
    public required uint Hash { get; init; }

    /// <summary>Compacted revision, -1 when never compacted.</summary>
    public required Revision CompactRevision { get; init; }

    /// <summary>Current revision.</summary>
    public required Revision Revision { get; init; }

    /// <summary>The revision that was hashed.</summary>
    public required Revision HashRevision { get; init; }
}
