namespace Loom.Administration;

/// <summary>Describes one checkpoint that was found in a data directory, and whether it can be used.</summary>
internal sealed record CheckpointReport
{
    /// <summary>The path of the checkpoint file.</summary>
    public required string File { get; init; }

    /// <summary>The index of the last log entry that the checkpoint includes.</summary>
    public required long Index { get; init; }

    /// <summary>The Raft term of the entry at <see cref="Index"/>.</summary>
    public long Term { get; init; }

    /// <summary>
    /// Whether the checkpoint is a received snapshot that has not replaced the member's state yet. It counts only if
    /// the Raft log starts at its index.
    /// </summary>
    public bool IsInstalled { get; init; }

    /// <summary>The revision of the store at the checkpoint.</summary>
    public long Revision { get; init; }

    /// <summary>The revision up to which the history was compacted, or -1 if it never was.</summary>
    public long CompactRevision { get; init; }

    /// <summary>The number of keys that existed at the checkpoint.</summary>
    public long Keys { get; init; }

    /// <summary>The number of stored versions of keys, including deletions.</summary>
    public long Records { get; init; }

    /// <summary>The total size of those versions, in bytes.</summary>
    public long Bytes { get; init; }

    /// <summary>Why the checkpoint cannot be used, or null if it can.</summary>
    public string? Damage { get; init; }

    /// <summary>
    /// A message that names the records whose values are damaged, or null if there are none. Such records do not keep a
    /// member from starting.
    /// </summary>
    public string? DamagedRecords { get; init; }
}
