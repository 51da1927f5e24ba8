using System.Text.Json.Serialization;

namespace Loom.Administration;

/// <summary>The kind of caller that made the change of an <see cref="AuditRecord"/>.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<AuditActor>))]
public enum AuditActor : byte
{
    // The numbers are on disk: never renumber.

    /// <summary>
    /// The replicated log does not say who made the change. That holds for a record that reports a gap, and for one
    /// with the operation "members".
    /// </summary>
    Unknown = 0,

    /// <summary>The user that <see cref="AuditRecord.User"/> names.</summary>
    User = 1,

    /// <summary>A caller without a name, while authentication was not enabled.</summary>
    Anonymous = 2,

    /// <summary>
    /// The process of a member: the application that embeds the store, or a task such as automatic compaction.
    /// </summary>
    Host = 3,

    /// <summary>The cluster itself: it ended a lease whose time was over, or raised an alarm.</summary>
    Cluster = 4,
}
