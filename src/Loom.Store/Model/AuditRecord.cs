using System.Collections.ObjectModel;
using System.Text.Json.Serialization;

namespace Loom.Administration;

/// <summary>
/// An entry of the audit feed: one committed change, or a gap where changes may be missing. It holds no value, password
/// or token. Apart from <see cref="Time"/>, a change has the same record on every member.
/// </summary>
public sealed record AuditRecord
{
    /// <summary>
    /// The value of <see cref="Operation"/> in a record that reports missing changes (a gap) instead of a change.
    /// </summary>
    internal const string GapOperation = "gap";

    /// <summary>
    /// The position of this record in the feed. Pass it as <see cref="AuditQuery.AfterCursor"/> to resume, on any
    /// member.
    /// </summary>
    public string Cursor { get; init; } = "";

    /// <summary>
    /// When this member recorded the change, in UTC. That is usually milliseconds after the commit. It is later on a
    /// member that was down or cut off.
    /// </summary>
    public DateTimeOffset Time { get; init; }

    /// <summary>
    /// When the leader accepted the change, as the time since the cluster formed. This clock stands still while there
    /// is no leader. It is zero for a gap.
    /// </summary>
    public TimeSpan ClusterTime { get; init; }

    /// <summary>
    /// The revision of the store after the change. Only a change of keys raises it. It is zero for a gap.
    /// </summary>
    public Revision Revision { get; init; }

    /// <summary>What kind of caller made the change.</summary>
    public AuditActor Actor { get; init; }

    /// <summary>
    /// The name of the user if <see cref="Actor"/> is <see cref="AuditActor.User"/>, and otherwise null.
    /// </summary>
    public string? User { get; init; }

    /// <summary>
    /// What was done, such as <c>put</c>, <c>user-add</c> or <c>gap</c>. Later versions may add more.
    /// </summary>
    public string Operation { get; init; } = "";

    /// <summary>What the operation was about, such as <c>role</c> or <c>lease</c>. A gap has a <c>reason</c>.</summary>
    public IReadOnlyDictionary<string, string> Details { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>
    /// The keys that were written. A change of more than 64 KiB of keys comes as several records of one revision.
    /// </summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> WrittenKeys { get; init; } = [];

    /// <summary>The keys that were deleted.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> DeletedKeys { get; init; } = [];

    /// <summary>
    /// Whether this record reports a gap instead of a change: this member may lack changes between the previous record
    /// and <see cref="Cursor"/>.
    /// </summary>
    [JsonIgnore]
    public bool IsGap => Operation == GapOperation;
}
