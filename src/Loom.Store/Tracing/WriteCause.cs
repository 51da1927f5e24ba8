using System.Text.Json.Serialization;

namespace Loom.Administration;

/// <summary>What took the most time of a write.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<WriteCause>))]
internal enum WriteCause
{
    /// <summary>The members no longer have the timings of the write.</summary>
    Unknown = 0,

    /// <summary>The write took longest waiting for its member to have a leader.</summary>
    Election = 1,

    /// <summary>The write waited in its member before it was sent.</summary>
    Queue = 2,

    /// <summary>
    /// The link between the leader and another member was slow, or one of their processes was paused.
    /// </summary>
    Network = 3,

    /// <summary>The disk of a member took long to flush the write.</summary>
    Disk = 4,

    /// <summary>The member took long to apply this write, or the writes before it.</summary>
    Apply = 5,

    /// <summary>The write waited for a quorum. Which voter was late is not known.</summary>
    Quorum = 6,

    /// <summary>A quorum had the write, and a member with a read lease had not received it yet.</summary>
    LeaseHolder = 7,
}
