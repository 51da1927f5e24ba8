using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>Why a call of a <c>RaftNode</c> failed.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<RaftErrorCode>))]
public enum RaftErrorCode
{
    /// <summary>No leader with a quorum for three election timeouts.</summary>
    NoQuorum = 1,

    /// <summary>A bounded queue is full.</summary>
    Overloaded = 2,

    /// <summary>The deadline passed, or the caller cancelled, before the outcome was known.</summary>
    DeadlineExceeded = 3,

    /// <summary>The node is stopping or stopped.</summary>
    Stopped = 4,

    /// <summary>This member failed (disk, apply): it acknowledges nothing more.</summary>
    Failed = 5,

    /// <summary>Leadership changed and every attempt was superseded.</summary>
    LeaderChanged = 6,

    /// <summary>The payload is larger than the node accepts.</summary>
    TooLarge = 7,

    /// <summary>The named member cannot take leadership.</summary>
    BadTransferTarget = 8,

    /// <summary>The data directory, address or configuration cannot be used; the message says what to do.</summary>
    CannotOpen = 9,

    /// <summary>This member does not lead.</summary>
    NotLeader = 10,

    /// <summary>A file of the log or identity is damaged.</summary>
    Corruption = 11,

    /// <summary>The disk has no space for it; nothing was changed.</summary>
    NoSpace = 12,

    /// <summary>
    /// A write went on while this member took its state from a snapshot, and its session ended before that: whether it
    /// was applied cannot be known any more.
    /// </summary>
    OutcomeLost = 13,

    /// <summary>
    /// The cluster does not take this change of its members: <see cref="MembershipRefusedException.Refusal"/>.
    /// </summary>
    MembershipRefused = 14,

    /// <summary>The cluster was restored, or its disks went back, while this observer had the call.</summary>
    NewHistory = 15,
}
