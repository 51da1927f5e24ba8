using System.Text.Json.Serialization;

namespace Loom.Administration;

/// <summary>What an alarm says. The numbers are in the log and in checkpoints: never renumber.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<AlarmKind>))]
public enum AlarmKind : byte
{
    /// <summary>
    /// The state has reached its quota (etcd's NOSPACE): puts are refused on every member; deletes, compactions,
    /// sessions, membership and alarms go on.
    /// </summary>
    NoSpace = 1,

    /// <summary>
    /// The replicas differ and no majority agrees (etcd's CORRUPT): every write but an alarm is refused on every
    /// member, reads go on.
    /// </summary>
    Corrupt = 2,

    /// <summary>
    /// The member's file system is nearly full. It stops nothing by itself: puts are refused only while so many members
    /// are short of space that the rest cannot commit.
    /// etcd's API shows it as NOSPACE of that member.
    /// </summary>
    LowDisk = 3,
}
