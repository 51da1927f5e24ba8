namespace Loom.Administration;

/// <summary>A checkpoint of the records, as it was found.</summary>
internal sealed record CheckpointReport
{
    /// <summary>Its file.</summary>
    public required string File { get; init; }

    /// <summary>The last entry in it.</summary>
    public required long Index { get; init; }

    /// <summary>Term of that entry.</summary>
    public long Term { get; init; }

    /// <summary>It came from a snapshot, and is not in force before the log stands on it.</summary>
    public bool IsInstalled { get; init; }

    /// <summary>Revision of the state.</summary>
    public long Revision { get; init; }

    /// <summary>Compacted revision, -1 when never compacted.</summary>
    public long CompactRevision { get; init; }

    /// <summary>Live keys.</summary>
    public long Keys { get; init; }

    /// <summary>Versions of keys, and deletions.</summary>
    public long Records { get; init; }

    /// <summary>Bytes of them.</summary>
    public long Bytes { get; init; }

    /// <summary>Why it cannot be used; null: it can.</summary>
    public string? Damage { get; init; }

    /// <summary>Names the records whose values are damaged. They do not keep a member from starting. Null: none.</summary>
    public string? DamagedRecords { get; init; }
}
