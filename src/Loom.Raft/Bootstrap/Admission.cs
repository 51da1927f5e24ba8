using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>Why a peer is not let in.</summary>
internal readonly record struct Refusal(HelloVerdict Verdict, string Reason);

/// <summary>
/// Whether a peer of this member's cluster may come in under the id and the name that it says (E1). Null: it may.
/// Only the incarnation that the configuration pins comes in under a member's id. So a directory that was emptied under
/// a known name never votes. A directory that has forgotten what it promised is refused, too.
/// A copy of a directory carries the same incarnation. While the first process is connected, the copy is refused for
/// its process number. Later it is refused for its number of starts, its lineage or the end of its log.
/// Decides only; not thread-safe.
/// </summary>
/// <param name="cluster">What this member knows of its cluster.</param>
/// <param name="memory">What the peers are known to have promised.</param>
/// <param name="isUp">Whether a peer's control channel is up: tells "already running" from "its directory was
/// emptied".</param>
internal sealed class Admission(ClusterView cluster, PeerMemory memory, Func<MemberId, bool> isUp)
{
    private MemberIdentity Self => cluster.Self;

    /// <summary>The same checks, whichever side dialled.</summary>
    /// <param name="theirs">What the peer says.</param>
    /// <param name="before">What was said under this id before.</param>
    public Refusal? OfPeer(PeerHello theirs, PeerHello? before)
    {
        bool theyFormed = theirs.ClusterId != 0;
        if (cluster.IsFormed && !theyFormed && OfEmptied(theirs) is { } emptied)
        {
            return emptied;
        }
        if (theirs.To != Self.Id)
        {
            return new Refusal(HelloVerdict.WrongMember, WrongAddressee(theirs));
        }
        return IsGuest(theirs) ? OfGuest(theirs) : OfMember(theirs, before, theyFormed);
    }

    /// <summary>
    /// Both sides have formed, and the peer is in no configuration that is known here. If it may come in, it belongs to
    /// a later one (E4), or waits to be taken in under a member's name.
    /// </summary>
    public bool IsGuest(PeerHello theirs) =>
        cluster.IsFormed && theirs.ClusterId != 0 && cluster.Known.Find(theirs.From) is null;

    public Refusal? OfGuest(PeerHello theirs) => OfStranger(theirs) ?? OfMemory(theirs);

    private Refusal? OfMember(PeerHello theirs, PeerHello? before, bool theyFormed)
    {
        bool formed = cluster.IsFormed;
        if (cluster.Find(theirs.From) is not { } entry)
        {
            return new Refusal(
                HelloVerdict.WrongMember,
                !formed && theyFormed
                    ? $"the data directory of {Self.Name} is empty, and has not joined the cluster of {theirs.Name}"
                    : $"{theirs.Name} ({theirs.From}) is not a member of this cluster"
            );
        }
        if (OfName(entry, theirs) is { } namesake)
        {
            return namesake;
        }
        // A proposal binds only members that have not formed: a formed member gives way to none.
        if ((theyFormed || !formed) && theirs.PinnedForYou != 0 && theirs.PinnedForYou != Self.Incarnation)
        {
            return new Refusal(
                HelloVerdict.Unpinned,
                theyFormed
                    ? $"the cluster knows {Self.Name} with another data directory: this one was emptied or replaced, so it gets no vote and does not count"
                    : EmptiedTooEarly(Self.Name, theirs.Name)
            );
        }
        if ((formed || !theyFormed) && OfIncarnation(entry, theirs, before) is { } refused)
        {
            return refused;
        }
        return formed && theyFormed ? OfMemory(theirs) : null;
    }

    /// <summary>A member that was added without a name brings one, and no other member may have it.</summary>
    private Refusal? OfName(Member place, PeerHello theirs) =>
        place.Name.Length == 0 && cluster.Current.Members.Any(m => m.Name == theirs.Name)
            ? new Refusal(
                HelloVerdict.AlreadyRunning,
                $"the cluster has a member {theirs.Name} already; start the new one with another --name (LoomOptions.Name)"
            )
            : null;

    private Refusal? OfMemory(PeerHello theirs) =>
        memory.Validate(theirs) is { } forgotten
            ? new Refusal(HelloVerdict.Forgot, $"{theirs.Name} has forgotten what it promised: {forgotten}")
            : null;

    /// <summary>The caller may know an earlier directory of this member, which this one has never heard of.</summary>
    private string WrongAddressee(PeerHello theirs) =>
        ((cluster.IsFormed ? cluster.Find(theirs.To) : null) ?? theirs.Current?.Find(theirs.To))?.Name == Self.Name
        || theirs.To == InitialConfiguration.IdOf(Self.Token, Self.Name)
            ? $"{Self.Name} was started with another directory, and is {Self.Id} now"
            : $"{Self.Name} ({Self.Id}) responds at this address, and the caller has dialled the member {theirs.To} there. If this repeats, check the peer URLs and the token";

    /// <summary>
    /// A directory that has not formed, under the name of a member of a formed cluster. Null also for the member's own,
    /// which only missed the moment.
    /// </summary>
    private Refusal? OfEmptied(PeerHello theirs)
    {
        KnownMembers known = cluster.Known;
        if (UnclaimedMember.For(known.Current, theirs.Name, theirs.PeerUrls) is { } place && place.Id != theirs.From)
        {
            // The first directory that comes has the place, also before the leader has written that down.
            return OfName(place, theirs)
                ?? (isUp(place.Id) ? Running(place, "another data directory") : (Refusal?)null)
                ?? new Refusal(HelloVerdict.Unpinned, $"the cluster has a place for {theirs.Name}, which joins it now");
        }
        Member? entry = known.Find(theirs.From);
        bool own =
            entry is not null
            && !theirs.Seeking
            && (entry.Incarnation == 0 ? entry.Role != MemberRole.Voter : entry.Incarnation == theirs.Incarnation);
        if (own || known.Named(theirs.Name) is not { } member)
        {
            return null;
        }
        return Running(theirs)
            ?? new Refusal(
                HelloVerdict.Unpinned,
                $"the cluster knows {member.Name} with another data directory: the one it has now was emptied or replaced, so it joins again as a new member"
            );
    }

    private Refusal? OfStranger(PeerHello theirs)
    {
        KnownMembers known = cluster.Known;
        if (theirs.ConfigurationIndex > known.CommittedIndex || known.IsLeaving(theirs.From))
        {
            return null;
        }
        if (
            UnclaimedMember.For(known.Current, theirs.Name, theirs.PeerUrls) is
            { Role: MemberRole.Joining or MemberRole.Learner } place
        )
        {
            // It waits to take over from a member that was removed since. The new place is for an empty directory. Only a
            // standby's place can be taken over as it is (Topology/Replacement).
            return new Refusal(
                HelloVerdict.Removed,
                $"the cluster has a new place for {theirs.Name} ({place.Id}), and this data directory belongs to {theirs.From}"
            );
        }
        Member? named = known.Named(theirs.Name);
        if (
            theirs.ConfigurationIndex >= 0
            || named is null
            || !IsOwnId(theirs.From, Self.Token, theirs.Name, theirs.Incarnation)
        )
        {
            return new Refusal(
                HelloVerdict.Removed,
                named is null
                    ? $"{theirs.Name} ({theirs.From}) is not a member of this cluster any more: it was removed, by an operator or as a dead standby. To bring it back, add it first with: loom member add {theirs.Name} --peer-urls URL"
                    : $"the cluster has replaced {theirs.Name} ({theirs.From}) by {named.Id}, so its data directory is out of date"
            );
        }
        return Running(theirs) ?? OfOtherDatacenter(named, theirs) ?? OfFullCluster(theirs);
    }

    /// <summary>
    /// A newcomer inherits the datacenter of the member that it replaces. If it stands in another one, that one could
    /// acknowledge writes alone, and no proof would see it (E10). A member without a datacenter has its own name there.
    /// </summary>
    private static Refusal? OfOtherDatacenter(Member named, PeerHello theirs) =>
        named.Datacenter != theirs.Datacenter
        && new[] { named.Datacenter, theirs.Datacenter }.All(one => one.Length > 0 && one != theirs.Name)
            ? new Refusal(
                HelloVerdict.WrongMember,
                $"the cluster has {theirs.Name} in the datacenter {named.Datacenter}, and its settings say {theirs.Datacenter}. If it has moved, remove it and add it again (loom member remove, loom member add). Otherwise correct its settings"
            )
            : null;

    /// <summary>A newcomer needs a free place while it copies the data, unless it follows another newcomer (E11).</summary>
    private Refusal? OfFullCluster(PeerHello theirs) =>
        cluster.Current.Members.Count >= ConfigurationLimits.MaxMembers
        && !cluster.Current.Members.Any(m =>
            m.Name == theirs.Name && m.Role is MemberRole.Learner or MemberRole.Joining
        )
            ? new Refusal(
                HelloVerdict.WrongMember,
                $"the cluster has {cluster.Current.Members.Count} members, and {theirs.Name} needs a free place while it copies the data; remove a member that is not needed (loom member remove), and it joins by itself"
            )
            : null;

    /// <summary>
    /// A newcomer is taken in under the id that it brings, so no other directory may ever have had that id. The id of a
    /// place does not do: another directory may have come for the same place, and voted.
    /// </summary>
    public static bool IsOwnId(MemberId id, string token, string name, ulong incarnation) =>
        id == InitialConfiguration.RejoinIdOf(token, name, incarnation);

    /// <summary>Who comes under a member's id.</summary>
    private Refusal? OfIncarnation(Member entry, PeerHello theirs, PeerHello? before)
    {
        bool pinned = entry.Incarnation != 0;
        bool other = pinned
            ? entry.Incarnation != theirs.Incarnation
            : before is not null && before.Incarnation != theirs.Incarnation;
        bool copy =
            !other
            && before is not null
            && before.Incarnation == theirs.Incarnation
            && before.Process != theirs.Process;
        if ((other || copy) && isUp(theirs.From))
        {
            return Running(
                entry,
                copy ? "the same identity (a copy of its data directory?)" : "another data directory"
            );
        }
        if (!other || !pinned)
        {
            return null;
        }
        return new Refusal(
            HelloVerdict.Unpinned,
            cluster.IsFormed
                ? $"the cluster knows {entry.Name} with another data directory: the one it has now was emptied or replaced, so it gets no vote and does not count"
                : EmptiedTooEarly(entry.Name, Self.Name)
        );
    }

    /// <summary>
    /// A directory of <paramref name="emptied"/> that had agreed to a proposal is gone before the cluster has formed.
    /// </summary>
    private static string EmptiedTooEarly(string emptied, string witness) =>
        $"the data directory of {emptied} was emptied or replaced before the cluster had formed, and {witness} has agreed to an initial configuration with the old one; "
        + "if no member says that it is formed, stop all members, empty all data directories and start again";

    /// <summary>Another directory is connected under this name, or this member itself has the name.</summary>
    private Refusal? Running(PeerHello theirs)
    {
        foreach (Member member in cluster.Known.Under(theirs.Name))
        {
            bool same = member.Id == theirs.From && member.Incarnation == theirs.Incarnation;
            if (!same && (member.Id == Self.Id || isUp(member.Id)))
            {
                return Running(member, "another data directory");
            }
        }
        return null;
    }

    private static Refusal Running(Member member, string with) =>
        new(
            HelloVerdict.AlreadyRunning,
            $"{member.Name} is already running at {string.Join(", ", member.PeerUrls)} with {with}; stop one of the two"
        );
}
