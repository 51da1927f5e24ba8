using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>
/// The result of inspecting a data directory: what its identity file and its log contain, and what is damaged.
/// </summary>
internal sealed record RaftDirectoryReport
{
    /// <summary>The member's name, or null if the identity file is missing or damaged.</summary>
    public string? Name { get; init; }

    /// <summary>The token of the member's cluster.</summary>
    public string? Token { get; init; }

    /// <summary>The id of the member that owns the directory.</summary>
    public MemberId MemberId { get; init; }

    /// <summary>The id of the cluster, or 0 if the member has not formed or joined one yet.</summary>
    public ulong ClusterId { get; init; }

    /// <summary>
    /// The names of the members with which this one has agreed to form a cluster. It is filled only until the cluster
    /// has formed.
    /// </summary>
    public IReadOnlyList<string> Proposed { get; init; } = [];

    /// <summary>
    /// The SHA-256 of the backup from which the directory was restored, or null if it was not restored. It is set only
    /// until the cluster has formed.
    /// </summary>
    public string? RestoredFrom { get; init; }

    /// <summary>The index of the last entry in the backup that <see cref="RestoredFrom"/> names.</summary>
    public long RestoredIndex { get; init; }

    /// <summary>The report on the log, or null if there is no log yet or it is damaged.</summary>
    public RaftLogReport? Log { get; init; }

    /// <summary>
    /// Why this build would refuse the directory although it can read it, such as a replay that gives other data. It is
    /// null if there is no such reason.
    /// </summary>
    [JsonIgnore]
    public string? Refusal { get; init; }

    /// <summary>The process starts that the directory remembers, or null if they are not known.</summary>
    public RaftStartsReport? Starts { get; init; }

    /// <summary>
    /// The files that are damaged or do not belong together. Each fault names the file, the offset and the remedy. No
    /// member can start from a directory that has any of them.
    /// </summary>
    [JsonIgnore]
    public IReadOnlyList<RaftException> Faults { get; init; } = [];

    /// <summary>
    /// Descriptions of damage that does not prevent a start, because the member can do without that data.
    /// </summary>
    public IReadOnlyList<string> Dispensable { get; init; } = [];
}
