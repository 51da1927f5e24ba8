using Loom.Raft;

namespace Loom.Administration;

/// <summary>What a verified backup holds.</summary>
public sealed record LoomBackupReport
{
    /// <summary>The file.</summary>
    public required string Path { get; init; }

    /// <summary>Its length.</summary>
    public required long SizeBytes { get; init; }

    /// <summary>SHA-256 of everything in it but itself, the last 32 bytes; in hexadecimal digits.</summary>
    /// <remarks>For an encrypted backup it is the hash of the decrypted bytes.</remarks>
    public required string Hash { get; init; }

    /// <summary>The id of the key that encrypts the file; null: it is not encrypted.</summary>
    public string? EncryptionKeyId { get; init; }

    /// <summary>Revision of the state.</summary>
    public required Revision Revision { get; init; }

    /// <summary>Compacted revision, -1 when never compacted.</summary>
    public required Revision CompactRevision { get; init; }

    /// <summary>Epoch of the state (<see cref="LoomStatus.Epoch"/>).</summary>
    public required long Epoch { get; init; }

    /// <summary>Live keys.</summary>
    public required long KeyCount { get; init; }

    /// <summary>Records: versions of keys, and deletions.</summary>
    public required long RecordCount { get; init; }

    /// <summary>
    /// Keys whose values the backup lacks, because no member had a good copy. After a restore, reads of these keys fail
    /// until they are written again.
    /// </summary>
    public long LostValueCount { get; init; }

    /// <summary>Index of the last entry of the log in it.</summary>
    public required long Index { get; init; }

    /// <summary>Term of that entry.</summary>
    public required long Term { get; init; }

    /// <summary>The cluster that it is of.</summary>
    public required ulong ClusterId { get; init; }

    /// <summary>The member that gave it.</summary>
    public required MemberId Source { get; init; }

    /// <summary>The members of that cluster then.</summary>
    public required Configuration Configuration { get; init; }
}
