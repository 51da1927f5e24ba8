using Loom.Raft;

namespace Loom.Administration;

/// <summary>Describes what a data directory holds, and what is damaged in it.</summary>
internal sealed record LoomDirectoryReport
{
    /// <summary>The path of the data directory.</summary>
    public required string Path { get; init; }

    /// <summary>The member's identity and its Raft log.</summary>
    public required RaftDirectoryReport Raft { get; init; }

    /// <summary>The checkpoints in the directory, newest first.</summary>
    public required IReadOnlyList<CheckpointReport> Checkpoints { get; init; }

    /// <summary>A message for each damage, with the file, the position and the remedy.</summary>
    public required IReadOnlyList<string> Damage { get; init; }

    /// <summary>Whether a member could start from the directory as it is.</summary>
    public required bool WouldStart { get; init; }

    /// <summary>A text that says what the member would start from, or why it could not start.</summary>
    public required string Start { get; init; }
}
