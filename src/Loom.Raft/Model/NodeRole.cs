using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>What a member does now. <see cref="MemberRole"/> is what it is for.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<NodeRole>))]
public enum NodeRole
{
    /// <summary>It waits for its cluster to form, or to be let in.</summary>
    Forming,

    /// <summary>It votes, and follows a leader.</summary>
    Follower,

    /// <summary>It asks for votes.</summary>
    Candidate,

    /// <summary>It leads.</summary>
    Leader,

    /// <summary>It replicates and serves reads, and does not vote.</summary>
    Standby,

    /// <summary>It catches up, and does not vote yet.</summary>
    Learner,

    /// <summary>It failed, and acknowledges nothing more.</summary>
    Failed,

    /// <summary>It is closed.</summary>
    Stopped,

    /// <summary>It is in no configuration. A member feeds it committed entries, and passes its writes on.</summary>
    Observer,
}
