using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>What the identity and the log of a data directory say.</summary>
internal sealed record RaftDirectoryReport
{
    /// <summary>Name of the member; null: the identity is missing or damaged.</summary>
    public string? Name { get; init; }

    /// <summary>Token of its cluster.</summary>
    public string? Token { get; init; }

    /// <summary>The member.</summary>
    public MemberId MemberId { get; init; }

    /// <summary>The cluster; 0: not formed.</summary>
    public ulong ClusterId { get; init; }

    /// <summary>Names of the members that it has agreed to form a cluster with, until it is formed.</summary>
    public IReadOnlyList<string> Proposed { get; init; } = [];

    /// <summary>
    /// SHA-256 of the backup that it was restored from, until the cluster is formed; null: it was not.
    /// </summary>
    public string? RestoredFrom { get; init; }

    /// <summary>The last entry that is in that backup.</summary>
    public long RestoredIndex { get; init; }

    /// <summary>The log; null: there is none yet, or it is damaged.</summary>
    public RaftLogReport? Log { get; init; }

    /// <summary>The starts that it remembers; null: they are not known.</summary>
    public RaftStartsReport? Starts { get; init; }

    /// <summary>
    /// What is damaged or does not belong together, each with the file, the offset and the remedy. With any of them no
    /// member starts from this directory.
    /// </summary>
    [JsonIgnore]
    public IReadOnlyList<RaftException> Faults { get; init; } = [];

    /// <summary>What is damaged and can be done without.</summary>
    public IReadOnlyList<string> Dispensable { get; init; } = [];
}
