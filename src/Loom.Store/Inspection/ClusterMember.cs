using Loom.Raft;
using Loom.Raft.Model;

namespace Loom.Store.Inspection;

/// <summary>A member of the configuration, as the reporting member knows it.</summary>
internal sealed record ClusterMember
{
    /// <summary>The values of <see cref="Change"/>.</summary>
    public const string Leaving = "leaving",
        LosingVote = "losing its vote",
        GainingVote = "gaining a vote";

    public ulong Id { get; set; }

    /// <summary>The member's name. It is empty if the member was added without one, and has not started yet.</summary>
    public string Name { get; set; } = "";

    public string Datacenter { get; set; } = "";

    /// <summary>The member's role in the configuration: voter, standby, learner, joining or suspended.</summary>
    public string Role { get; set; } = "";

    /// <summary>Whether this voter is a standby to which the autopilot has lent a vote during a failure.</summary>
    public bool IsStandIn { get; set; }

    /// <summary>What a change that is not committed yet does to this member, or null if it does nothing.</summary>
    public string? Change { get; set; }

    public IReadOnlyList<string> PeerUrls { get; set; } = [];

    public IReadOnlyList<string> ClientUrls { get; set; } = [];

    /// <summary>
    /// Whether the reporting member is connected to this member. It is true for the reporting member itself.
    /// </summary>
    public bool Connected { get; set; }

    /// <summary>
    /// Whether this member is connected and its pings arrive. It is true for the reporting member itself.
    /// </summary>
    public bool IsHeard { get; set; }

    /// <summary>The last known reason why the reporting member has no connection to this member, or null.</summary>
    public string? Trouble { get; set; }

    /// <summary>
    /// The log index that the leader knows to be durable on this member. It is 0 unless the reporting member leads.
    /// </summary>
    public long MatchIndex { get; set; }

    /// <summary>The smoothed round-trip time to this member, or null if it is not measured.</summary>
    public double? RttMilliseconds { get; set; }

    /// <summary>
    /// Whether this member is a voter that the leader cannot count on now, because it is cut off or behind.
    /// </summary>
    public bool Missing { get; set; }

    /// <summary>
    /// The protocol version between the reporting member and this one, or 0 if this one was not heard. For the
    /// reporting member itself, it is the newest version that it supports.
    /// </summary>
    public int ProtocolVersion { get; set; }

    /// <summary>
    /// Whether this member holds a read lease. The leader knows that for all members, and any other member only for
    /// itself.
    /// </summary>
    public bool HoldsReadLease { get; set; }

    /// <summary>Returns the <see cref="Change"/> of a listed member.</summary>
    public static string? ChangeOf(Member member) =>
        member.Transition switch
        {
            MemberTransition.Leaves => Leaving,
            MemberTransition.LosesVote => LosingVote,
            MemberTransition.GainsVote => GainingVote,
            _ => null,
        };
}
