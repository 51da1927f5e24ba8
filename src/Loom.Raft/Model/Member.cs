namespace Loom.Raft;

/// <summary>One member of the cluster, as a configuration in the log describes it.</summary>
/// <param name="Id">The member's id.</param>
/// <param name="Incarnation">The random number that identifies the member's data directory. An emptied directory gets a
/// new one. It is zero while the cluster has not recorded a directory, as for a standby that has never
/// connected.</param>
/// <param name="Name">The member's name, unique in the cluster.</param>
/// <param name="Datacenter">The datacenter in which the member runs. If its settings name none, this is the member's
/// own name.</param>
/// <param name="Role">The member's role, which says whether it votes.</param>
/// <param name="PeerUrls">Where the other members reach it, such as <c>http://10.0.0.1:2380</c>.</param>
/// <param name="ClientUrls">Where clients reach it, such as <c>http://10.0.0.1:2379</c>. The list is empty while that
/// is unknown.</param>
public sealed record Member(
    MemberId Id,
    ulong Incarnation,
    string Name,
    string Datacenter,
    MemberRole Role,
    IReadOnlyList<string> PeerUrls,
    IReadOnlyList<string> ClientUrls
)
{
    /// <summary>
    /// True if this member was a standby, and the autopilot has given it a vote until the failure of another voter is
    /// over.
    /// </summary>
    public bool IsStandIn { get; init; }

    /// <summary>
    /// What the change that is under way does to this member. Only a <see cref="Model.ShownMembers"/> sets it, and the
    /// log does not store it.
    /// </summary>
    internal Model.MemberTransition Transition { get; init; }

    /// <summary>
    /// True if the member's settings name no datacenter, so that it counts as alone in a datacenter of its own name.
    /// </summary>
    internal bool NamesNoDatacenter => Datacenter == Name;

    /// <summary>
    /// The name of the member for messages. For a member that was added without a name, it is the id until that member
    /// connects.
    /// </summary>
    internal string Label => Name.Length > 0 ? Name : Id.ToString();
}
