using System.Text.Json.Serialization;

namespace Loom;

/// <summary>Says whether a member votes. Every member holds a full copy of the data.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<MemberRole>))]
public enum MemberRole : byte
{
    // The numbers are on disk: never renumber.

    /// <summary>
    /// The member votes in elections, counts for the quorum of each write, and can become the leader.
    /// </summary>
    Voter = 1,

    /// <summary>
    /// The member serves reads and forwards writes, but does not vote. It can take over the vote of a lost voter.
    /// </summary>
    Standby = 2,

    /// <summary>
    /// The member copies the data and does not vote. It stays a learner until an operator promotes it.
    /// </summary>
    Learner = 3,

    // 4 is kept free for a witness, which votes without data.

    /// <summary>The member copies the data, and becomes a voter by itself once it has caught up.</summary>
    Joining = 5,

    /// <summary>
    /// The member was a voter until it became unreachable and a standby took its vote. It gets a vote again after its
    /// return.
    /// </summary>
    Suspended = 6,
}
