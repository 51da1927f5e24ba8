using Loom.Raft;
using Loom.Raft.Model;

namespace Loom.Administration;

/// <summary>A member of the cluster, as it was when this object was read.</summary>
public sealed record LoomMember
{
    /// <summary>The id by which the calls of <see cref="ILoomCluster"/> name this member.</summary>
    public required MemberId Id { get; init; }

    /// <summary>
    /// The name of the member, unique in the cluster. If it was added without one, the name is empty until it connects.
    /// </summary>
    public required string Name { get; init; }

    /// <summary>
    /// The datacenter in which the member runs. A member whose options name none is a datacenter of its own name.
    /// </summary>
    public required string Datacenter { get; init; }

    /// <summary>
    /// Whether the member votes. <see cref="LoomStatus.Leader"/> says which of the voters is the leader.
    /// </summary>
    public required MemberRole Role { get; init; }

    /// <summary>
    /// Whether a change that removes this member, or takes its vote, is not committed yet. The cluster may need the
    /// member to finish that change, so keep it running.
    /// </summary>
    public bool IsLeaving { get; init; }

    /// <summary>Where the other members reach this one, such as <c>http://10.0.0.1:2380</c>.</summary>
    public required IReadOnlyList<string> PeerUrls { get; init; }

    /// <summary>
    /// Where clients reach this member, such as <c>http://10.0.0.1:2379</c>. The list is empty if it has advertised no
    /// address.
    /// </summary>
    public required IReadOnlyList<string> ClientUrls { get; init; }

    internal static LoomMember Of(Member member) =>
        new()
        {
            Id = member.Id,
            Name = member.Name,
            Datacenter = member.Datacenter,
            Role = member.Role,
            IsLeaving = member.Transition is MemberTransition.Leaves or MemberTransition.LosesVote,
            PeerUrls = member.PeerUrls,
            ClientUrls = member.ClientUrls,
        };

    internal static IReadOnlyList<LoomMember> AllOf(Configuration configuration) =>
        [.. configuration.Members.Select(Of)];
}
