using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Lets the voters of a new cluster agree on one initial configuration, even if a data directory is emptied meanwhile
/// (rules E1 and N5).
/// </summary>
/// <remarks>
/// <para>The agreement has two steps:</para>
/// <list type="bullet">
/// <item>Each voter writes a proposal to disk, and announces it from then on. It builds the proposal from the
/// incarnations and settings that all voters have sent, or adopts it from a voter that announces one. A proposal is
/// only ever replaced by one with a smaller cluster id.</item>
/// <item>A voter forms once every voter has announced the same proposal that it holds itself.</item>
/// </list>
/// <para>Standbys propose nothing, and take the configuration from a member that has formed. The class does no I/O: the
/// host writes <see cref="Wanted"/> to disk, and then calls <see cref="Hold"/>. It is not thread-safe.</para>
/// <para>One step would not be safe, because the news that a voter has not formed may be long out of date. Suppose that
/// c hears b, then a and b form a cluster, and then a is emptied. Voter c would still count b as unformed, form again
/// with the emptied a, and serve an empty store.</para>
/// <para>With two steps, two clusters from one list cannot both serve, however old the hellos are. Let X and Y be
/// different clusters, and let a majority Q acknowledge a write in X, so all of Q had formed X before. A directory that
/// has formed never changes its cluster, so no directory serves in both. A majority that serves Y must share a name
/// with Q. So a directory of Q has since been emptied, Y pins the new one, and Y is younger than that acknowledgement.
/// Now take a directory of Q that Y still pins. It had formed X before Y existed, so it never announces Y. Then Y is
/// not unanimous, and no voter forms it. The only remaining case is that all of Q was emptied.</para>
/// <para>If only one member m is emptied, X and Y cannot even both form. Every other voter would have had to hold both
/// proposals, the one with the larger id first. The first voter to hold the smaller one must have heard it from m
/// itself. But that voter held the larger one, which pins the other incarnation of m, so it refuses m.</para>
/// </remarks>
internal sealed class InitialAgreement
{
    private readonly MemberIdentity identity;
    private readonly Configuration list;
    private readonly ulong listHash;
    private readonly MemberId[] others;
    private readonly bool votes;
    private readonly SortedDictionary<MemberId, Said> heard = [];

    // The standbys that must still be heard without data before this member may propose (rule N6).
    private readonly SortedSet<MemberId> awaited;
    private bool isAllowed;

    /// <summary>
    /// Starts the agreement on the cluster's initial configuration, or resumes it with the proposed configuration that
    /// is on disk.
    /// </summary>
    /// <param name="identity">This member's identity.</param>
    /// <param name="list">The listed members, without incarnations.</param>
    /// <param name="held">The proposal on disk, or null.</param>
    /// <param name="awaitsStandbys">True if this member proposes only after each listed standby was heard without
    /// data.</param>
    public InitialAgreement(MemberIdentity identity, Configuration list, Configuration? held, bool awaitsStandbys)
    {
        this.identity = identity;
        this.list = list;
        listHash = InitialConfiguration.ListHash(list);
        others = [.. list.Voters.Where(id => id != identity.Id)];
        votes = list.Find(identity.Id)?.Role == MemberRole.Voter;
        awaited =
        [
            .. list.Members.Where(m => awaitsStandbys && held is null && m.Role != MemberRole.Voter).Select(m => m.Id),
        ];
        Held = held;
        HeldId = held is null ? 0 : IdOf(held);
    }

    /// <summary>The cluster-wide settings that this member offers for the initial configuration.</summary>
    public FirstSettings Settings { get; init; } = FirstSettings.None;

    /// <summary>
    /// The proposed initial configuration that is on this member's disk, or null. This member announces it, and checks
    /// other members against it.
    /// </summary>
    public Configuration? Held { get; private set; }

    /// <summary>
    /// The id of the cluster that the proposed configuration on disk (<see cref="Held"/>) would form, or 0 if there is
    /// none.
    /// </summary>
    public ulong HeldId { get; private set; }

    /// <summary>
    /// The proposed initial configuration that should replace the one on disk (<see cref="Held"/>), or null. The host
    /// must write and flush it, and then call <see cref="Hold"/>.
    /// </summary>
    public Configuration? Wanted { get; private set; }

    /// <summary>The agreed initial configuration, or null until there is one. Once set, it never changes.</summary>
    public Configuration? Decided { get; private set; }

    /// <summary>True if this member is a voter, and all members that it waits for were heard without data.</summary>
    public bool AreAllEmpty =>
        votes
        && awaited.Count == 0
        && others.All(id => heard.TryGetValue(id, out Said? said) && said.Hello is { ClusterId: 0, Seeking: false });

    /// <summary>A text for the operator that says what the formation is waiting for.</summary>
    public string Waiting
    {
        get
        {
            if (!votes)
            {
                return "waiting for the voters to form the cluster";
            }
            string missing = Names(others.Where(id => !heard.ContainsKey(id)));
            if (missing.Length > 0)
            {
                return $"waiting to hear {missing}: the cluster forms once every voter was heard";
            }
            if (awaited.Count > 0)
            {
                return $"waiting to hear {Names(awaited)}: the cluster forms once every standby was heard without data";
            }
            string silent = Held is null ? "" : Names(others.Where(id => !Confirms(id)));
            return silent.Length > 0
                ? $"waiting for {silent} to agree on the initial configuration"
                : "the last members are being heard";
        }
    }

    /// <summary>
    /// Sets whether this member may propose an initial configuration and form a cluster. At first it may not (rule N6).
    /// In either case it adopts the configuration of a formed member if it records this data directory, because that
    /// cluster already exists.
    /// </summary>
    public void Allow(bool mayForm)
    {
        if (mayForm != isAllowed)
        {
            isAllowed = mayForm;
            Decide();
        }
    }

    /// <summary>
    /// Takes the handshake message of a peer that was not refused, and advances the agreement on the initial
    /// configuration.
    /// </summary>
    public void Hear(PeerHello hello)
    {
        if (Decided is not null)
        {
            return;
        }
        if (hello.ClusterId != 0 && Adopt(hello))
        {
            return;
        }
        if (hello is { ClusterId: 0, Seeking: false } && awaited.Remove(hello.From))
        {
            Decide();
        }
        if (!others.Contains(hello.From) || Contradicts(hello.From, hello.Incarnation))
        {
            return;
        }
        heard[hello.From] = new Said(hello, Announced(hello));
        Decide();
    }

    /// <summary>
    /// Records that a proposed initial configuration is now on this member's disk, and advances the agreement on it.
    /// </summary>
    public void Hold(Configuration proposal)
    {
        Held = proposal;
        HeldId = IdOf(proposal);
        // While the proposal was being written, another directory of a voter may have sent a hello. It would be refused
        // from now on, so drop it.
        foreach (MemberId other in others)
        {
            if (heard.TryGetValue(other, out Said? said) && Contradicts(other, said.Hello.Incarnation))
            {
                _ = heard.Remove(other);
            }
        }
        Decide();
    }

    private void Decide()
    {
        Wanted = null;
        if (Decided is not null || !votes || !isAllowed || awaited.Count > 0)
        {
            return;
        }
        if (others.Length == 0)
        {
            // There is no other voter that has to know it first.
            Decided = Held ?? Derive();
            return;
        }
        Configuration? best = Held;
        foreach (Said said in heard.Values)
        {
            // Only move to a smaller id. Otherwise two voters could swap their proposals forever, and a member could
            // announce again a proposal that others have abandoned.
            if (said.Proposal is { } proposal && (best is null || IdOf(proposal) < IdOf(best)))
            {
                best = proposal;
            }
        }
        if (best is null && others.All(IsFresh))
        {
            best = Derive();
        }
        if (!ReferenceEquals(best, Held))
        {
            Wanted = best;
        }
        else if (Held is not null && others.All(Confirms))
        {
            Decided = Held;
        }
    }

    /// <summary>
    /// Adopts the initial configuration of a peer whose cluster has formed with this member in it, whatever is proposed
    /// here. Returns false if that configuration cannot be used.
    /// </summary>
    private bool Adopt(PeerHello formed)
    {
        Configuration theirs = InitialOf(formed);
        Member? self = theirs.Find(identity.Id);
        // Adopt it only if it pins this very directory, or lists this member as a standby without a pin. It must also
        // be the configuration of which the peer's cluster id is the hash.
        if (
            self is null
            || (self.Incarnation != identity.Incarnation && (self.Incarnation != 0 || self.Role == MemberRole.Voter))
        )
        {
            return false;
        }
        if (IdOf(theirs) != formed.ClusterId)
        {
            // The peer no longer holds the initial configuration, so this member cannot join by the log alone.
            return false;
        }
        Decided = theirs;
        Wanted = null;
        return true;
    }

    /// <summary>
    /// Returns the initial configuration that a peer proposes in its handshake, if it is made from this member's list
    /// of members, and records the data directories of both that peer and this member. For anything else that a peer
    /// sends, it returns null.
    /// </summary>
    private Configuration? Announced(PeerHello hello)
    {
        if (hello.ClusterId != 0 || hello.Proposal == 0)
        {
            return null;
        }
        Configuration proposal = InitialOf(hello);
        return
            proposal.Find(identity.Id)?.Incarnation == identity.Incarnation
            && proposal.Find(hello.From)?.Incarnation == hello.Incarnation
            && proposal.Members.All(m => m.Incarnation != 0 == (m.Role == MemberRole.Voter))
            && InitialConfiguration.ListHash(proposal) == listHash
            && IdOf(proposal) == hello.Proposal
            ? proposal
            : null;
    }

    private Configuration InitialOf(PeerHello hello) =>
        FirstSettings.With(list, hello.Settings) with
        {
            Members = hello.Initial,
        };

    private Configuration Derive() =>
        FirstSettings.With(list, Settings.AgreedWith(others.Select(id => heard[id].Hello))) with
        {
            Members =
            [
                .. list.Members.Select(m =>
                    m.Role == MemberRole.Voter ? m with { Incarnation = IncarnationOf(m.Id) } : m
                ),
            ],
        };

    private ulong IncarnationOf(MemberId id) => id == identity.Id ? identity.Incarnation : heard[id].Hello.Incarnation;

    /// <summary>
    /// Returns whether a voter was heard with a fresh directory: it has not formed, holds no proposal, and is not what
    /// remains of a formed member.
    /// </summary>
    private bool IsFresh(MemberId other) =>
        heard.TryGetValue(other, out Said? said) && said.Hello is { ClusterId: 0, Proposal: 0, Seeking: false };

    private bool Confirms(MemberId other) =>
        heard.TryGetValue(other, out Said? said) && said.Proposal is not null && said.Hello.Proposal == HeldId;

    private bool Contradicts(MemberId other, ulong incarnation) =>
        Held?.Find(other) is { Incarnation: not 0 } pinned && pinned.Incarnation != incarnation;

    private ulong IdOf(Configuration configuration) =>
        InitialConfiguration.ClusterId(configuration, identity.Token, identity.Origin);

    private string Names(IEnumerable<MemberId> ids) => string.Join(", ", ids.Select(id => list.Find(id)!.Name));

    private sealed record Said(PeerHello Hello, Configuration? Proposal);
}
