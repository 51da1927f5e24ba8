using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>Why a call of a <c>RaftNode</c> failed.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<RaftErrorCode>))]
public enum RaftErrorCode
{
    /// <summary>No leader with a quorum has been heard for three election timeouts.</summary>
    NoQuorum = 1,

    /// <summary>A bounded queue is full.</summary>
    Overloaded = 2,

    /// <summary>The deadline passed, or the caller cancelled, before the outcome was known.</summary>
    DeadlineExceeded = 3,

    /// <summary>The node is stopping or stopped.</summary>
    Stopped = 4,

    /// <summary>
    /// This member has failed, for example on its disk or while applying an entry. It acknowledges nothing more.
    /// </summary>
    Failed = 5,

    /// <summary>The leader changed, and other entries replaced every attempt of the write.</summary>
    LeaderChanged = 6,

    /// <summary>The payload is larger than the node accepts.</summary>
    TooLarge = 7,

    /// <summary>The named member cannot take leadership.</summary>
    BadTransferTarget = 8,

    /// <summary>
    /// The data directory, an address or the configuration cannot be used. The message says what to do.
    /// </summary>
    CannotOpen = 9,

    /// <summary>This member is not the leader.</summary>
    NotLeader = 10,

    /// <summary>A file of the log, or the identity file, is damaged.</summary>
    Corruption = 11,

    /// <summary>The disk has no space for the call. Nothing was changed.</summary>
    NoSpace = 12,

    /// <summary>
    /// It can no longer be known whether the write was applied. This member replaced its state with a snapshot while
    /// the write was pending, and the write's session had ended before that snapshot.
    /// </summary>
    OutcomeLost = 13,

    /// <summary>
    /// The cluster has refused a change of its members. <see cref="MembershipRefusedException.Refusal"/> says why.
    /// </summary>
    MembershipRefused = 14,

    /// <summary>
    /// The cluster was restored, or its disks were reset to older copies, so this observer has ended for good.
    /// </summary>
    NewHistory = 15,
}
