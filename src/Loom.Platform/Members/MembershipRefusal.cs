using System.Text.Json.Serialization;

namespace Loom.Administration;

/// <summary>Why the cluster refused a change of its members or of a setting.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<MembershipRefusal>))]
public enum MembershipRefusal : byte
{
    // The numbers are on the wire: never renumber.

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

    /// <summary>The member has not caught up with the leader, or has never connected. Try again later.</summary>
    NotInStep = 6,

    /// <summary>
    /// No voter would be left, none of today's would stay, or the voters could not meet the placement goal.
    /// </summary>
    NoQuorumLeft = 7,

    /// <summary>
    /// The cluster would survive the loss of fewer datacenters or members than it does now. To go ahead, give a reason
    /// as <c>acceptRisk</c>.
    /// </summary>
    LessTolerance = 8,

    /// <summary>The cluster has as many members or voters as it may have.</summary>
    TooManyMembers = 9,

    /// <summary>
    /// One datacenter could then acknowledge writes alone, so its loss could lose them. To go ahead, give a reason as
    /// <c>acceptRisk</c>.
    /// </summary>
    QuorumInOneDatacenter = 11,

    /// <summary>
    /// The call was made on an observer, and only a member accepts changes. The message names a member.
    /// </summary>
    AskedObserver = 12,

    /// <summary>
    /// The feature level cannot rise: a member or an observer is older, or a member is not connected.
    /// </summary>
    OlderVersion = 13,
}
