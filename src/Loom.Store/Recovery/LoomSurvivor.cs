using System.Text.Json.Serialization;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Backups;

namespace Loom.Administration;

/// <summary>
/// Describes the data directory of a stopped member, and the state at the end of its log. A new cluster that is
/// recovered from this directory would start with that state.
/// </summary>
internal sealed record LoomSurvivor
{
    /// <summary>The full path of the data directory.</summary>
    public required string Path { get; init; }

    /// <summary>The name of the machine on which the directory was examined.</summary>
    public required string Machine { get; init; }

    /// <summary>The name of the member, or its id if the identity file is damaged.</summary>
    public required string Name { get; init; }

    /// <summary>The id of the member.</summary>
    public MemberId Member { get; init; }

    /// <summary>The id of the member's cluster, or 0 if it cannot be determined.</summary>
    public ulong ClusterId { get; init; }

    /// <summary>The token of the member's cluster, or null if the identity file is damaged.</summary>
    public string? Token { get; init; }

    /// <summary>
    /// The newest configuration in the directory's log, or null if the directory has no usable state. If the log is
    /// damaged, the configuration has only this member.
    /// </summary>
    public Configuration? Configuration { get; init; }

    /// <summary>Whether the log can be read, so that <see cref="Configuration"/> has the other members too.</summary>
    public bool KnowsMembers { get; init; }

    /// <summary>The term of the last log entry. As in an election, the directory with the higher term wins.</summary>
    public long LastTerm { get; init; }

    /// <summary>The index of the last log entry. As in an election, it decides between equal terms.</summary>
    public long LastIndex { get; init; }

    /// <summary>The index up to which the member knew that the cluster had committed every entry.</summary>
    public long CommittedIndex { get; init; }

    /// <summary>The terms of the log, by which two logs with the same indexes are told apart, or null if not known.</summary>
    public IReadOnlyList<LeaderTerm>? Terms { get; init; }

    /// <summary>
    /// When the log was last written, by the clock of its machine. Each start of the member also writes the log.
    /// </summary>
    public DateTimeOffset Written { get; init; }

    /// <summary>The revision of the store after the last log entry.</summary>
    public long Revision { get; init; }

    /// <summary>The revision up to which the member knew that the cluster had committed every write.</summary>
    public long CommittedRevision { get; init; }

    /// <summary>The number of keys that exist after the last log entry.</summary>
    public long Keys { get; init; }

    /// <summary>The epoch of the state (<see cref="LoomStatus.Epoch"/>).</summary>
    public long Epoch { get; init; }

    /// <summary>The revision of the last erase, or 0 if there was none.</summary>
    public long EraseRevision { get; init; }

    /// <summary>
    /// What this data directory has recorded about the starts of the cluster's members, or null if that is not known. A
    /// comparison with it reveals that another directory is an old copy.
    /// </summary>
    public RaftStartsReport? Starts { get; init; }

    /// <summary>
    /// What is wrong with the directory, or null if nothing is. A directory with a problem is chosen only if the
    /// operator accepts the risk.
    /// </summary>
    public string? Problem { get; init; }

    /// <summary>
    /// Whether the state needs parts of other directories, or records that this member has given up. The member itself
    /// may then be unable to start from this directory.
    /// </summary>
    public bool IsJoined { get; init; }

    /// <summary>The place of the member's archive and its key file, or null if the member never had one.</summary>
    public ArchiveNote? Archive { get; init; }

    /// <summary>
    /// The paths of the other surviving data directories that were examined together with this one, on the same
    /// machine.
    /// </summary>
    [JsonIgnore]
    public IReadOnlyList<string> Beside { get; init; } = [];

    /// <summary>Whether the directory has a state from which a cluster could start.</summary>
    public bool HasState => Configuration is not null;
}
