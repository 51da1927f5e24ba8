namespace Loom.Raft;

/// <summary>One member of the cluster, as the configuration in the log says.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Incarnation">Random number of the life of its data directory; zero: not pinned yet (a standby that
/// was never heard).</param>
/// <param name="Name">Name, unique in the cluster.</param>
/// <param name="Datacenter">The datacenter it stands in; without one, its own name.</param>
/// <param name="Role">What it is for.</param>
/// <param name="PeerUrls">Where peers reach it, e.g. <c>http://10.0.0.1:2380</c>.</param>
/// <param name="ClientUrls">Where clients reach it, e.g. <c>http://10.0.0.1:2379</c>; may be empty while
/// unknown.</param>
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
    /// <summary>A standby to which the autopilot has given a vote, until the failure that it was given for is over.</summary>
    public bool IsStandIn { get; init; }

    /// <summary>Its settings name no datacenter, so it stands in one of its own name.</summary>
    internal bool NamesNoDatacenter => Datacenter == Name;

    /// <summary>What messages call it: a member that was added without a name has only its id until it comes.</summary>
    internal string Label => Name.Length > 0 ? Name : Id.ToString();
}
