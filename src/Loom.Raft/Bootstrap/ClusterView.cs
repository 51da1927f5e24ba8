using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Options;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Which cluster this member belongs to, and who is in it. Before the cluster is formed, that is the list, or the
/// proposal that this member holds. Afterwards it is what the member's log says. Not thread-safe.
/// </summary>
/// <param name="self">Who this member is.</param>
/// <param name="initial">Forming: the list. Formed: the configuration at the base of the log.</param>
/// <param name="agreement">Holds the proposal, while the cluster forms.</param>
internal sealed class ClusterView(MemberIdentity self, Configuration initial, InitialAgreement agreement)
{
    public MemberIdentity Self { get; } = self;

    /// <summary>0: not formed.</summary>
    public ulong Id { get; private set; } = self.ClusterId;

    public bool IsFormed => Id != 0;

    /// <summary>Keeps clusters apart before they have an id.</summary>
    public ulong TokenHash { get; } = InitialConfiguration.TokenHash(self.Token);

    /// <summary>The operator has given this member no token.</summary>
    public bool HasDefaultToken => Self.Token == RaftOptionTable.ClusterToken.Default;

    /// <summary>Hash of the list that the cluster forms with, or was formed with.</summary>
    public ulong ListHash { get; } = self.IsFormed ? self.ConfigurationHash : InitialConfiguration.ListHash(initial);

    /// <summary>Forming: the list. Formed: the configuration at the base of the log.</summary>
    public Configuration Initial { get; private set; } = initial;

    /// <summary>Where the list says that this member is reached, until its log says it.</summary>
    public IReadOnlyList<string> OwnUrls => Initial.Members.FirstOrDefault(m => m.Name == Self.Name)?.PeerUrls ?? [];

    /// <summary>Whom this member connects to and, once it has formed, lets in.</summary>
    public KnownMembers Known { get; private set; } = new(initial);

    /// <summary>The configuration that other members are held to here.</summary>
    public Configuration Current => IsFormed ? Known.Current : agreement.Held ?? Initial;

    public Member? Find(MemberId id) => IsFormed ? Known.Find(id) : Current.Find(id);

    public bool IsDialled(MemberId peer) => !IsFormed || Known.Find(peer) is not null || Known.IsGuest(peer);

    /// <summary>The decision of the agreement is on disk.</summary>
    public void Formed(ulong id)
    {
        Id = id;
        Initial = agreement.Decided!;
        Known = new KnownMembers(Initial);
    }
}
