using Loom.Raft;

namespace Loom.Administration;

/// <summary>Describes a backup that was read to its end and found intact.</summary>
public sealed record LoomBackupReport
{
    /// <summary>The path of the backup file, or its URL in a storage.</summary>
    public required string Path { get; init; }

    /// <summary>The size of the backup, in bytes.</summary>
    public required long SizeBytes { get; init; }

    /// <summary>
    /// The SHA-256 hash that identifies the backup, in hexadecimal digits. It covers the decrypted content without its
    /// last 32 bytes, which store the hash. So it differs from what <c>sha256sum</c> prints for the file.
    /// For an archive, the hash identifies the state that was replayed.
    /// </summary>
    public required string Hash { get; init; }

    /// <summary>
    /// For a state from an archive, the time until which it has every acknowledged write. It is null for a single
    /// backup, and for a state that was chosen by its revision.
    /// </summary>
    public DateTimeOffset? CompleteUntil { get; init; }

    /// <summary>The id of the key that encrypts the backup, or null if the backup is not encrypted.</summary>
    public string? EncryptionKeyId { get; init; }

    /// <summary>The revision of the store at which the backup was taken.</summary>
    public required Revision Revision { get; init; }

    /// <summary>The revision up to which the history was compacted, or -1 if it never was.</summary>
    public required Revision CompactRevision { get; init; }

    /// <summary>The epoch of the cluster (<see cref="LoomStatus.Epoch"/>), which each restore raises.</summary>
    public required long Epoch { get; init; }

    /// <summary>The number of keys that existed at <see cref="Revision"/>.</summary>
    public required long KeyCount { get; init; }

    /// <summary>
    /// The number of stored versions of keys, including deletions and the history that was not compacted.
    /// </summary>
    public required long RecordCount { get; init; }

    /// <summary>
    /// The number of keys whose values the backup lacks, because no member had a good copy. After a restore, reads of
    /// these keys fail until they are written again.
    /// </summary>
    public long LostValueCount { get; init; }

    /// <summary>The index of the last entry of the replicated log that the backup includes.</summary>
    public required long Index { get; init; }

    /// <summary>The Raft term of the log entry at <see cref="Index"/>.</summary>
    public required long Term { get; init; }

    /// <summary>The id of the cluster from which the backup was taken.</summary>
    public required ulong ClusterId { get; init; }

    /// <summary>The member on which the backup was taken.</summary>
    public required MemberId Source { get; init; }

    /// <summary>The members that the cluster had when the backup was taken.</summary>
    public IReadOnlyList<LoomMember> Members
    {
        get => field ?? LoomMember.AllOf(Configuration);
        init;
    }

    internal Configuration Configuration { get; init; } = Configuration.Empty;
}
