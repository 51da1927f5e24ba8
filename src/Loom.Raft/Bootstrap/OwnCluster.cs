using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Options;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Says which cluster this member belongs to, and who is in it. Before the cluster has formed, that comes from the list
/// of members, or from the proposal that this member holds. Afterwards it comes from the member's log. It is not
/// thread-safe.
/// </summary>
/// <param name="self">This member's identity.</param>
/// <param name="initial">The listed members if this member has not formed, and otherwise the configuration at the base
/// of its log.</param>
/// <param name="agreement">Holds the proposal while the cluster forms.</param>
internal sealed class OwnCluster(MemberIdentity self, Configuration initial, InitialAgreement agreement)
{
    public MemberIdentity Self { get; } = self;

    /// <summary>The cluster's id, or 0 if this member has not formed.</summary>
    public ulong Id { get; private set; } = self.ClusterId;

    public bool IsFormed => Id != 0;

    /// <summary>The earlier clusters that this one has replaced through a restore or a recovery.</summary>
    public IReadOnlyList<EarlierCluster> Replaced { get; set; } = [];

    /// <summary>The hash of the cluster token, which keeps clusters apart before they have an id.</summary>
    public ulong TokenHash { get; } = InitialConfiguration.TokenHash(self.Token);

    /// <summary>True if the operator has given this member no token of its own.</summary>
    public bool HasDefaultToken => Self.Token == RaftOptionTable.ClusterToken.Default;

    /// <summary>The hash of the list of members with which the cluster forms, or was formed.</summary>
    public ulong ListHash { get; } = self.IsFormed ? self.ConfigurationHash : InitialConfiguration.ListHash(initial);

    /// <summary>
    /// The listed members if this member has not formed, and otherwise the configuration at the base of its log.
    /// </summary>
    public Configuration Initial { get; private set; } = initial;

    /// <summary>
    /// This member's peer URLs according to the initial members (<see cref="Initial"/>). They are used until its log
    /// has its URLs.
    /// </summary>
    public IReadOnlyList<string> OwnUrls => Initial.Members.FirstOrDefault(m => m.Name == Self.Name)?.PeerUrls ?? [];

    /// <summary>The members to which this member connects, and which it admits once it has formed.</summary>
    public KnownMembers Known { get; private set; } = new(initial);

    /// <summary>
    /// The configuration against which peers are checked: the newest one in the log, or before formation the proposed
    /// initial configuration on disk, or else the members that the options list.
    /// </summary>
    public Configuration Current => IsFormed ? Known.Current : agreement.Held ?? Initial;

    public Member? Find(MemberId id) => IsFormed ? Known.Find(id) : Current.Find(id);

    public bool IsDialled(MemberId peer) => !IsFormed || Known.Find(peer) is not null || Known.IsGuest(peer);

    /// <summary>
    /// Switches to the formed cluster with this id, after the agreed configuration was written to disk.
    /// </summary>
    public void Formed(ulong id)
    {
        Id = id;
        Initial = agreement.Decided!;
        Known = new KnownMembers(Initial);
    }
}
