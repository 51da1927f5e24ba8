using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>
/// What an entry of the log is for. The numbers are stored on disk and sent between members, so they never change.
/// </summary>
[JsonConverter(typeof(JsonStringEnumConverter<EntryKind>))]
public enum EntryKind : byte
{
    /// <summary>
    /// An entry without a command. A new leader appends one, because it can commit older entries only together with an
    /// entry of its own term (Raft thesis, 6.4, and figure 8). Its body identifies the leader's process.
    /// </summary>
    NoOp = 1,

    /// <summary>
    /// A configuration of the cluster. It is in force as soon as it is appended, and is rolled back if the entry is
    /// truncated.
    /// </summary>
    Configuration = 2,

    /// <summary>An entry that opens a session. The index of the entry becomes the session's id.</summary>
    OpenSession = 3,

    /// <summary>
    /// A command that was proposed in a session, so it is applied exactly once even if it is retried.
    /// </summary>
    Command = 4,
}
