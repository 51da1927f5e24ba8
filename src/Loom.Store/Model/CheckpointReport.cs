namespace Loom.Store;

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

    /// <summary>Records, each with its checksum verified unless <see cref="Damage"/> says otherwise.</summary>
    public long Records { get; init; }

    /// <summary>Bytes of them.</summary>
    public long Bytes { get; init; }

    /// <summary>What is wrong with it; null: it is whole.</summary>
    public string? Damage { get; init; }

    /// <summary>Its records are damaged, but a start may read hints in place of the damaged file.</summary>
    public bool HasHints { get; init; }
}
