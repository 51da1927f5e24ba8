using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Keeps the last handshake message (hello) of each admitted peer, and passes it on: to the
/// <see cref="InitialAgreement"/> while the cluster forms, and afterwards to the <c>PeerMemory</c> and the
/// <see cref="MemberAddresses"/>. It is not thread-safe.
/// </summary>
internal sealed class HeardPeers(
    OwnCluster cluster,
    InitialAgreement agreement,
    Rejoin rejoin,
    PeerMemory memory,
    MemberAddresses addresses,
    Func<MemberId, bool> isUp,
    Signal changed
)
{
    private readonly SortedDictionary<MemberId, PeerHello> heard = [];
    private long version;

    /// <summary>
    /// A counter that grows when a peer reports something that may belong in the configuration, such as a standby's
    /// incarnation or new URLs. Any thread may read it.
    /// </summary>
    public long Version => Interlocked.Read(ref version);

    /// <summary>Returns the newest feature level that a member supports, or 0 if it is not connected.</summary>
    public int LevelOf(MemberId member) =>
        member == cluster.Self.Id ? FeatureLevel.Newest
        : isUp(member) && Find(member) is { } hello ? hello.Speaks.Newest
        : 0;

    public PeerHello? Find(MemberId peer) => heard.GetValueOrDefault(peer);

    /// <summary>
    /// Records the hello of an admitted member. Returns true if it says something that was not known.
    /// </summary>
    public bool Learn(PeerHello theirs)
    {
        bool news =
            !heard.TryGetValue(theirs.From, out PeerHello? before)
            || before.Incarnation != theirs.Incarnation
            || before.ClusterId != theirs.ClusterId
            || before.Proposal != theirs.Proposal
            || !before.PeerUrls.SequenceEqual(theirs.PeerUrls)
            || !before.ClientUrls.SequenceEqual(theirs.ClientUrls);
        heard[theirs.From] = theirs;
        // While forming, pass on every hello and not only news. The agreement may have dropped an earlier one because
        // of a proposal that it has since abandoned.
        if (!cluster.IsFormed)
        {
            agreement.Hear(theirs);
            if (theirs.ClusterId == 0)
            {
                rejoin.HearUnformed(theirs);
            }
        }
        else if (theirs.ClusterId != 0)
        {
            Remember(theirs);
            addresses.Hear(theirs, cluster.Known.Committed);
        }
        if (news)
        {
            _ = Interlocked.Increment(ref version);
        }
        if (news || !cluster.IsFormed)
        {
            changed.Set();
        }
        return news;
    }

    /// <summary>
    /// Returns the connected members that no longer fit the configuration, and forgets their hellos, so that each must
    /// introduce itself again.
    /// </summary>
    /// <remarks>
    /// A member does not fit if it was admitted with another directory than the one that is now pinned. That happens
    /// when two directories come for one place, each to a different member. Nor does it fit if its version is too old
    /// for the feature level that the log now has.
    /// </remarks>
    public IReadOnlyList<MemberId> TakeUnfit()
    {
        List<MemberId> unfit = [];
        foreach (Member member in cluster.Current.Members)
        {
            if (
                heard.TryGetValue(member.Id, out PeerHello? hello)
                && (
                    (member.Incarnation != 0 && hello.Incarnation != member.Incarnation)
                    || hello.Speaks.Newest < cluster.Current.FeatureLevel
                )
            )
            {
                _ = heard.Remove(member.Id);
                unfit.Add(member.Id);
            }
        }
        return unfit;
    }

    /// <summary>
    /// Records the hello of an admitted guest, which is a peer that no known configuration has. Returns false if too
    /// many guests are already waiting.
    /// </summary>
    public bool LearnGuest(PeerHello theirs)
    {
        if (!cluster.Known.Welcome(theirs))
        {
            return false;
        }
        // Keep the hello, because the guest's version counts once it is a member, even if it sends no other hello until
        // then.
        heard[theirs.From] = theirs;
        ForgetStrangers();
        Remember(theirs);
        changed.Set();
        return true;
    }

    /// <summary>
    /// Forgets the hellos of peers that are neither members nor guests, so that guests who come and go do not
    /// accumulate.
    /// </summary>
    private void ForgetStrangers()
    {
        foreach (MemberId id in heard.Keys.ToArray())
        {
            if (cluster.Known.Find(id) is null && !cluster.Known.IsGuest(id))
            {
                _ = heard.Remove(id);
            }
        }
    }

    /// <summary>
    /// Records that the peer's cluster has formed without this member. That counts whether or not the peer is then
    /// admitted.
    /// </summary>
    public void LearnFormed(PeerHello theirs)
    {
        rejoin.Hear(theirs);
        changed.Set();
    }

    /// <summary>
    /// Returns the configuration with what the handshakes have revealed, such as the incarnations of unpinned standbys
    /// and changed URLs, or null if nothing changes. The leader proposes it. The voters stay the same, so no quorum
    /// changes (rule N5).
    /// </summary>
    /// <param name="ownUrls">The client URLs of this member.</param>
    public Configuration? Improve(IReadOnlyList<string> ownUrls)
    {
        Configuration current = cluster.Known.Current;
        SortedSet<string> names = new(current.Members.Select(member => member.Name), StringComparer.Ordinal);
        Member[] members = [.. addresses.Improve(current.Members).Select(member => Improve(member, ownUrls, names))];
        return current.IsJoint || members.SequenceEqual(current.Members) ? null : current with { Members = members };
    }

    private Member Improve(Member member, IReadOnlyList<string> ownUrls, SortedSet<string> names)
    {
        if (member.Id == cluster.Self.Id)
        {
            return Improve(member, cluster.Self.Incarnation, ownUrls);
        }
        if (Find(member.Id) is not { } hello)
        {
            return member;
        }
        // If two new members bring the same name at once, one of them stays without a name, and does not become a
        // voter.
        bool isNamed = member.Name.Length > 0 || names.Add(hello.Name);
        return Improve(isNamed ? Named(member, hello) : member, hello.Incarnation, hello.ClientUrls);
    }

    /// <summary>
    /// Fills in the name and the datacenter from the member's hello, if the operator has left them empty when adding
    /// it.
    /// </summary>
    private static Member Named(Member member, PeerHello hello) =>
        member with
        {
            Name = member.Name.Length == 0 ? hello.Name : member.Name,
            Datacenter = member.Datacenter.Length == 0 ? hello.Datacenter : member.Datacenter,
        };

    private static Member Improve(Member member, ulong incarnation, IReadOnlyList<string> urls)
    {
        if (member.Incarnation == 0)
        {
            member = member with { Incarnation = incarnation };
        }
        return member.ClientUrls.SequenceEqual(urls) ? member : member with { ClientUrls = [.. urls] };
    }

    private void Remember(PeerHello theirs)
    {
        if (memory.Learn(theirs))
        {
            changed.Set();
        }
    }
}
