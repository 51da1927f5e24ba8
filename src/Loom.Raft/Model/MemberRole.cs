using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>What a member is for. Values are on disk: never renumber.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<MemberRole>))]
public enum MemberRole : byte
{
    /// <summary>Votes, counts for commits, may lead.</summary>
    Voter = 1,

    /// <summary>
    /// A hot standby: replicates, serves reads and forwards writes, but neither votes nor counts.
    /// </summary>
    Standby = 2,

    /// <summary>Catching up; not yet fit to serve.</summary>
    Learner = 3,

    // 4 is kept free for a witness, which votes without data.

    /// <summary>Catching up; the leader makes it a voter once it has the data.</summary>
    Joining = 5,

    /// <summary>
    /// A standby that was a voter until it was lost: another member has its vote, and it gets one again after its
    /// return.
    /// </summary>
    Suspended = 6,
}
