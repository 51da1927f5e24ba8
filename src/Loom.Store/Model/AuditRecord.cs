using System.Collections.ObjectModel;
using System.Text.Json.Serialization;

namespace Loom.Administration;

/// <summary>
/// One committed change, or a gap where changes may be missing (docs/operate/audit.md). It holds no value, no password
/// and no token. A change is the same on every member, apart from <see cref="Time"/>.
/// </summary>
public sealed record AuditRecord
{
    /// <summary>The <see cref="Operation"/> of a gap.</summary>
    internal const string GapOperation = "gap";

    /// <summary>Its place in the feed, for <see cref="AuditQuery.After"/>. It is valid on every member.</summary>
    public string Cursor { get; init; } = "";

    /// <summary>
    /// When this member recorded it, in UTC. That is usually milliseconds after the commit. It is later on a member that
    /// was down or cut off.
    /// </summary>
    public DateTimeOffset Time { get; init; }

    /// <summary>
    /// When the leader took the change, counted from the cluster's formation. This clock stands still without a leader.
    /// Zero for a gap.
    /// </summary>
    public TimeSpan ClusterTime { get; init; }

    /// <summary>The revision after the change. Only a change of keys raises it. Zero for a gap.</summary>
    public Revision Revision { get; init; }

    /// <summary>What kind of caller made the change.</summary>
    public AuditActor Actor { get; init; }

    /// <summary>The name of the user; null unless <see cref="Actor"/> is <see cref="AuditActor.User"/>.</summary>
    public string? User { get; init; }

    /// <summary>What was done, such as <c>put</c>, <c>user-add</c> or <c>gap</c>. Later versions may add more.</summary>
    public string Operation { get; init; } = "";

    /// <summary>What the operation was about, such as <c>role</c> or <c>lease</c>. A gap has a <c>reason</c>.</summary>
    public IReadOnlyDictionary<string, string> Details { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>
    /// The keys that were written. A change of more than 64 KiB of keys comes as several records of one revision.
    /// </summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Written { get; init; } = [];

    /// <summary>The keys that were deleted.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Deleted { get; init; } = [];

    /// <summary>
    /// This is no change. It says that this member may lack changes between the record before and <see cref="Cursor"/>.
    /// </summary>
    [JsonIgnore]
    public bool IsGap => Operation == GapOperation;
}
