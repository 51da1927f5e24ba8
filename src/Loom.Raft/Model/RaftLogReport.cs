using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>What a whole log says.</summary>
internal sealed record RaftLogReport
{
    /// <summary>Files.</summary>
    public required int Segments { get; init; }

    /// <summary>Bytes of them.</summary>
    public required long Bytes { get; init; }

    /// <summary>Index before the first entry.</summary>
    public required long BaseIndex { get; init; }

    /// <summary>Index of the last entry.</summary>
    public required long LastIndex { get; init; }

    /// <summary>Term that the member had entered.</summary>
    public required long Term { get; init; }

    /// <summary>Up to where the member knew entries to be committed, at the least.</summary>
    public required long CommitHint { get; init; }

    /// <summary>The newest configuration.</summary>
    public required Configuration Configuration { get; init; }

    /// <summary>Where the log is damaged, though a start may repair it (L11). Null: it is intact.</summary>
    public string? Damage { get; init; }

    /// <summary>The newest entry that the damage has taken; 0: none.</summary>
    public long DamagedIndex { get; init; }

    /// <summary>Term of each index from the base to the last; only for these.</summary>
    [JsonIgnore]
    public Func<long, long> TermAt { get; init; } = static _ => 0;
}
