namespace Loom;

/// <summary>
/// One entry in the list of members from which a new cluster forms (<c>LoomOptions.InitialCluster</c>).
/// </summary>
public sealed record InitialMember
{
    /// <summary>Describes a member. The values are checked when the store opens.</summary>
    /// <param name="name">The name of the member, unique in the cluster.</param>
    /// <param name="datacenter">The datacenter or zone in which the member runs.</param>
    /// <param name="role"><see cref="MemberRole.Voter"/> or <see cref="MemberRole.Standby"/>.</param>
    /// <param name="peerUrls">Where the other members reach it, such as <c>http://10.0.1.1:2380</c>. </param>
    public InitialMember(string name, string datacenter, MemberRole role, IReadOnlyList<string> peerUrls)
    {
        Name = name;
        Datacenter = datacenter;
        Role = role;
        PeerUrls = peerUrls;
    }

    /// <summary>
    /// The name of the member, unique in the cluster. That member has the same <c>Name</c> in its options.
    /// </summary>
    public string Name { get; init; }

    /// <summary>
    /// The datacenter or zone in which the member runs. Loom assumes that the members of one datacenter can fail
    /// together.
    /// </summary>
    public string Datacenter { get; init; }

    /// <summary>
    /// The role with which the member starts: <see cref="MemberRole.Voter"/> or <see cref="MemberRole.Standby"/>.
    /// </summary>
    public MemberRole Role { get; init; }

    /// <summary>
    /// Where the other members reach this one: at least one <c>http://host:port</c>, or <c>https://host:port</c> for
    /// TLS.
    /// </summary>
    public IReadOnlyList<string> PeerUrls { get; init; }
}
