using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>The result of inspecting the whole log of a data directory.</summary>
internal sealed record RaftLogReport
{
    /// <summary>The number of segment files.</summary>
    public required int Segments { get; init; }

    /// <summary>The total size of the segment files, in bytes.</summary>
    public required long Bytes { get; init; }

    /// <summary>The index before the first entry that the log holds.</summary>
    public required long BaseIndex { get; init; }

    /// <summary>The index of the last entry.</summary>
    public required long LastIndex { get; init; }

    /// <summary>The latest term that the member had entered.</summary>
    public required long Term { get; init; }

    /// <summary>
    /// An index up to which the member knew the entries to be committed. More entries may be committed.
    /// </summary>
    public required long CommitHint { get; init; }

    /// <summary>The newest configuration.</summary>
    public required Configuration Configuration { get; init; }

    /// <summary>
    /// A description of where the log is damaged, or null if it is intact. A start may still repair such damage from
    /// other members (rule L11).
    /// </summary>
    public string? Damage { get; init; }

    /// <summary>The index of the newest entry that the damage has destroyed, or 0 if there is none.</summary>
    public long DamagedIndex { get; init; }

    /// <summary>
    /// A function that returns the term of an entry. It is valid only from <see cref="BaseIndex"/> to
    /// <see cref="LastIndex"/>.
    /// </summary>
    [JsonIgnore]
    public Func<long, long> TermAt { get; init; } = static _ => 0;
}
