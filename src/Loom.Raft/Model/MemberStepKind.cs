using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>
/// What one step of a <see cref="MembershipChange"/> does. The numbers are sent between members, so they never change.
/// </summary>
[JsonConverter(typeof(JsonStringEnumConverter<MemberStepKind>))]
public enum MemberStepKind : byte
{
    /// <summary>Adds a new member.</summary>
    Add = 1,

    /// <summary>Makes a learner or a standby a voter. The member must have caught up with the leader.</summary>
    Promote = 2,

    /// <summary>Makes a voter a standby. The member still serves reads, but no longer counts for a quorum.</summary>
    Demote = 3,

    /// <summary>Removes a member. The member stops when it learns of its removal.</summary>
    Remove = 4,

    /// <summary>Replaces the peer URLs of a member.</summary>
    Update = 5,
}
