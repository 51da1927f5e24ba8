using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// What the peers that were let in said of themselves, each in its last hello. Passes it on to where it counts: the
/// agreement while the cluster forms, and the memory of the peers afterwards. Not thread-safe.
/// </summary>
internal sealed class HeardPeers(
    ClusterView cluster,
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
    /// Grows when a peer said something that the configuration may have to hold (a standby's incarnation, URLs).
    /// Any thread.
    /// </summary>
    public long Version => Interlocked.Read(ref version);

    /// <summary>The newest feature level that a member speaks; 0: it is not connected.</summary>
    public int LevelOf(MemberId member) =>
        member == cluster.Self.Id ? FeatureLevel.Newest
        : isUp(member) && Find(member) is { } hello ? hello.Speaks.Newest
        : 0;

    public PeerHello? Find(MemberId peer) => heard.GetValueOrDefault(peer);

    /// <summary>A member was let in. True: it said what was not known.</summary>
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
        // Forming, not only news: what was heard before may have been dropped for a proposal that has been left since.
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
    /// Members that were let in with another directory than the one that is pinned by now. Two directories may have come
    /// for one place, each to another member. And members that are too old for the feature level that the log has by now.
    /// They are forgotten here: each must say anew who it is.
    /// </summary>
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

    /// <summary>A guest was let in. False: too many wait already.</summary>
    public bool LearnGuest(PeerHello theirs)
    {
        if (!cluster.Known.Welcome(theirs))
        {
            return false;
        }
        // What it speaks counts once it is a member, also if it says nothing more until then.
        heard[theirs.From] = theirs;
        ForgetStrangers();
        Remember(theirs);
        changed.Set();
        return true;
    }

    /// <summary>So that guests who come and go do not add up.</summary>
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

    /// <summary>The cluster has formed without this member, whatever else the peer thinks of it.</summary>
    public void LearnFormed(PeerHello theirs)
    {
        rejoin.Hear(theirs);
        changed.Set();
    }

    /// <summary>
    /// The configuration as it should be after what was heard: standbys that are not pinned yet, URLs that changed. Null: as it is. The voters stay the same, so no quorum changes; the leader proposes it (N5).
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
        // Of two that bring one name at once, one stays without, and does not become a voter.
        bool isNamed = member.Name.Length > 0 || names.Add(hello.Name);
        return Improve(isNamed ? Named(member, hello) : member, hello.Incarnation, hello.ClientUrls);
    }

    /// <summary>Who added the member may have left its name and its datacenter to itself.</summary>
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
