using System.Text.Json.Serialization;

namespace Loom.Administration;

/// <summary>
/// What a replica is doing at the moment. It changes with each election, whereas a <see cref="MemberRole"/> changes
/// only with the membership.
/// </summary>
[JsonConverter(typeof(JsonStringEnumConverter<ReplicaRole>))]
public enum ReplicaRole
{
    /// <summary>The replica waits for its cluster to form, or to be admitted to it.</summary>
    Forming,

    /// <summary>The replica is a voter, and is not the leader.</summary>
    Follower,

    /// <summary>The replica is a voter that asks the others to elect it.</summary>
    Candidate,

    /// <summary>The replica is the leader, which puts all writes of the cluster in order.</summary>
    Leader,

    /// <summary>The replica serves reads and forwards writes, but does not vote.</summary>
    Standby,

    /// <summary>The replica copies the data, and does not vote yet.</summary>
    Learner,

    /// <summary>The replica met an error from which it cannot recover, and acknowledges nothing more.</summary>
    Failed,

    /// <summary>The replica is closed.</summary>
    Stopped,

    /// <summary>
    /// The replica is no member. It gets committed writes from one member, and forwards its own writes to that member.
    /// </summary>
    Observer,
}
