using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>Why a peer may not connect: the verdict for the handshake, and a reason for the log.</summary>
internal readonly record struct Refusal(HelloVerdict Verdict, string Reason);

/// <summary>
/// Decides whether a peer of this member's cluster may connect under the id and the name that it claims. Each check
/// returns a refusal, or null if the peer passes.
/// </summary>
/// <remarks>
/// <para>Raft is safe only if a member remembers its votes and acknowledged entries. An emptied data directory, or an
/// old copy of one, has forgotten them, so it must never act under the member's id (rule E1):</para>
/// <list type="bullet">
/// <item>The configuration records (pins) the random incarnation of each member's directory, and only that directory is
/// admitted under the member's id. So a directory that was emptied under a known name never votes.</item>
/// <item>A copy of a directory has the same incarnation. While the original process is connected, the copy is refused
/// because its process number differs.</item>
/// <item>Later, a directory that has forgotten what it promised is refused by its count of starts, by the processes of
/// those starts, or by the end of its log.</item>
/// </list>
/// <para>The class only decides, and changes nothing. It is not thread-safe.</para>
/// </remarks>
/// <param name="cluster">What this member knows of its cluster.</param>
/// <param name="memory">What the peers are known to have promised.</param>
/// <param name="isUp">Returns whether a peer's control connection is open. That distinguishes a member that is already
/// running from one whose directory was emptied.</param>
internal sealed class Admission(OwnCluster cluster, PeerMemory memory, Func<MemberId, bool> isUp)
{
    private MemberIdentity Self => cluster.Self;

    /// <summary>
    /// Returns why the peer must be refused, or null if it may connect. The checks are the same, whichever side has
    /// dialled.
    /// </summary>
    /// <param name="theirs">The peer's handshake.</param>
    /// <param name="before">The last handshake that was accepted under the same id, if any.</param>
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
    /// Returns whether the peer is a guest: both sides have formed, but no configuration that is known here has the
    /// peer. A guest is admitted if it belongs to a later configuration (rule E4), or if it waits to replace a member
    /// of its name.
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
        // A proposed configuration binds only members that have not formed. A formed member never yields to one.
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

    /// <summary>
    /// Refuses a peer that connects as <paramref name="place"/>, a member that an operator added without a name, if
    /// another member already has the peer's name.
    /// </summary>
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

    /// <summary>
    /// Returns the reason for refusing a caller that has dialled another member id. The caller may know an earlier
    /// directory of this member, of which the present directory has never heard.
    /// </summary>
    private string WrongAddressee(PeerHello theirs) =>
        ((cluster.IsFormed ? cluster.Find(theirs.To) : null) ?? theirs.Current?.Find(theirs.To))?.Name == Self.Name
        || theirs.To == InitialConfiguration.IdOf(Self.Token, Self.Name)
            ? $"{Self.Name} was started with another directory, and is {Self.Id} now"
            : $"{Self.Name} ({Self.Id}) responds at this address, and the caller has dialled the member {theirs.To} there. If this repeats, check the peer URLs and the token";

    /// <summary>
    /// Checks a peer that has not formed, but uses the name of a member of this formed cluster. Returns null if it is
    /// that member's own directory, which has only missed the moment of formation.
    /// </summary>
    private Refusal? OfEmptied(PeerHello theirs)
    {
        KnownMembers known = cluster.Known;
        if (UnclaimedMember.For(known.Current, theirs.Name, theirs.PeerUrls) is { } place && place.Id != theirs.From)
        {
            // The first directory that connects gets the place, even before the leader has written that to the log.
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
            // The peer waits to replace a member that has since been removed. The new place is meant for an empty
            // directory. Only a standby's place can be taken over as it is (Topology/Replacement).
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
    /// Refuses a newcomer that names another datacenter than the member it replaces. It would inherit that member's
    /// datacenter in the configuration, so its real datacenter could acknowledge writes alone without any check
    /// noticing (rule E10). A member that names no datacenter has its own name in that field, and is exempt.
    /// </summary>
    private static Refusal? OfOtherDatacenter(Member named, PeerHello theirs) =>
        named.Datacenter != theirs.Datacenter
        && new[] { named.Datacenter, theirs.Datacenter }.All(one => one.Length > 0 && one != theirs.Name)
            ? new Refusal(
                HelloVerdict.WrongMember,
                $"the cluster has {theirs.Name} in the datacenter {named.Datacenter}, and its settings say {theirs.Datacenter}. If it has moved, remove it and add it again (loom member remove, loom member add). Otherwise correct its settings"
            )
            : null;

    /// <summary>
    /// Refuses a newcomer if the cluster is full, because it needs a free place while it copies the data. It needs none
    /// if it replaces another newcomer of its name (rule E11).
    /// </summary>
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
    /// Returns whether a member id is derived from the data directory's own random number
    /// (<paramref name="incarnation"/>), so that no other directory can ever have had it. A newcomer is added under the
    /// id that it brings, so that must hold. The id of an <see cref="UnclaimedMember"/> is not good enough, because
    /// another directory may have taken the same id and voted.
    /// </summary>
    public static bool IsOwnId(MemberId id, string token, string name, ulong incarnation) =>
        id == InitialConfiguration.RejoinIdOf(token, name, incarnation);

    /// <summary>
    /// Refuses a peer that claims a member's id with another data directory than the one that the configuration
    /// records, or while another process is connected under that id.
    /// </summary>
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
    /// Returns the text that refuses a handshake because the member <paramref name="emptied"/> had agreed to a proposed
    /// initial configuration, and lost its data directory before the cluster formed. <paramref name="witness"/> names a
    /// member that has agreed to it too.
    /// </summary>
    private static string EmptiedTooEarly(string emptied, string witness) =>
        $"the data directory of {emptied} was emptied or replaced before the cluster had formed, and {witness} has agreed to an initial configuration with the old one; "
        + "if no member says that it is formed, stop all members, empty all data directories and start again";

    /// <summary>
    /// Returns a refusal if a member with another data directory is already connected under the peer's name, or if this
    /// member itself has that name.
    /// </summary>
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
