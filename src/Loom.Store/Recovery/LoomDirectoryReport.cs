using Loom.Raft;

namespace Loom.Administration;

/// <summary>What a data directory holds.</summary>
internal sealed record LoomDirectoryReport
{
    /// <summary>The directory.</summary>
    public required string Path { get; init; }

    /// <summary>Identity and log.</summary>
    public required RaftDirectoryReport Raft { get; init; }

    /// <summary>Newest first.</summary>
    public required IReadOnlyList<CheckpointReport> Checkpoints { get; init; }

    /// <summary>Everything that is damaged, each with file, place and remedy.</summary>
    public required IReadOnlyList<string> Damage { get; init; }

    /// <summary>A member would start from it as it is.</summary>
    public required bool WouldStart { get; init; }

    /// <summary>From what it would start, or why it would not.</summary>
    public required string Start { get; init; }
}
