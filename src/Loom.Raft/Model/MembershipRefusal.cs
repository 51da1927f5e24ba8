using System.Text.Json.Serialization;

namespace Loom.Raft;

/// <summary>Why a change of the members, or of a setting, is refused. Values are on the wire: never renumber.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<MembershipRefusal>))]
public enum MembershipRefusal : byte
{
    /// <summary>The change contradicts itself, or has no steps.</summary>
    Invalid = 1,

    /// <summary>The cluster has no such member.</summary>
    NotFound = 2,

    /// <summary>Another member has this name.</summary>
    NameTaken = 3,

    /// <summary>Another member has this peer URL. It votes, or may still be alive.</summary>
    PeerUrlTaken = 4,

    /// <summary>A peer URL cannot be used, or none is given.</summary>
    BadPeerUrl = 5,

    /// <summary>The member lacks entries that the leader has, or was never heard.</summary>
    NotInStep = 6,

    /// <summary>No voter would be left, none of today's would stay, or the voters could not meet the placement goal.</summary>
    NoQuorumLeft = 7,

    /// <summary>Fewer datacenters or members could be lost than now.</summary>
    LessTolerance = 8,

    /// <summary>The cluster has as many members or voters as it may have.</summary>
    TooManyMembers = 9,

    /// <summary>One datacenter could acknowledge writes alone, and its loss would take them. Now none can.</summary>
    QuorumInOneDatacenter = 11,

    /// <summary>The caller asked an observer. Only a member takes a change; the message names one.</summary>
    AskedObserver = 12,

    /// <summary>The feature level cannot rise: a member or an observer is older, or a member is not connected.</summary>
    OlderVersion = 13,
}
