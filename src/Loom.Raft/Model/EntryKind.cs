using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>What an entry of the log is for. Values are on disk and on the wire: never renumber.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<EntryKind>))]
public enum EntryKind : byte
{
    /// <summary>Appended by a new leader so that an entry of its own term can commit (thesis 6.4, figure 8). It names the leader's process.</summary>
    NoOp = 1,

    /// <summary>A configuration of the cluster. In force from append, rolled back with truncation.</summary>
    Configuration = 2,

    /// <summary>Opens a session; its id is this entry's index.</summary>
    OpenSession = 3,

    /// <summary>A proposal of a session: exactly once.</summary>
    Command = 4,

    // 5 is kept for proposals without a session (P4). No version writes it yet; one that meets it must refuse.
}
