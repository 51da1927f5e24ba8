using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>Tracks the peers that a formed member admits and dials. It is not thread-safe.</summary>
/// <remarks>
/// These are the members of the newest committed configuration and of all later ones in the log, and the <i>guests</i>.
/// A guest may belong to a later configuration than this member knows, because this member may have missed the change
/// that added its own leader. Or it is a <i>newcomer</i>: a new directory that waits to replace the member of its name
/// (rule E1). There is at most one guest for each name, which keeps their number small.
/// </remarks>
/// <param name="base">The configuration at the base of the log.</param>
internal sealed class KnownMembers(Configuration @base)
{
    private const int MaxGuests = 16;

    private readonly SortedDictionary<string, PeerHello> guests = new(StringComparer.Ordinal);
    private ConfigurationAt[] configurations = [new ConfigurationAt(0, @base)];
    private ConfigurationAt committed = new(0, @base);

    /// <summary>The newest configuration that is known to be committed.</summary>
    public Configuration Committed => committed.Configuration;

    /// <summary>The newest configuration in the log, which is in force whether or not it is committed.</summary>
    public Configuration Current => configurations[^1].Configuration;

    /// <summary>
    /// The index of <see cref="Committed"/>. Two members compare it to see which of them knows the newer membership.
    /// </summary>
    public long CommittedIndex => committed.Index;

    /// <summary>A counter that grows whenever the result of <see cref="Targets"/> changes.</summary>
    public long Version { get; private set; } = 1;

    /// <summary>
    /// The admitted peers outside the configuration (guests) that have a member's name but another id, and wait to
    /// replace that member.
    /// </summary>
    public IEnumerable<PeerHello> Newcomers => guests.Values.Where(g => g.ConfigurationIndex < 0);

    /// <summary>
    /// Returns the configuration index that this member states in its hello: <see cref="CommittedIndex"/> if that
    /// configuration has this member, and otherwise -1.
    /// </summary>
    public long ClaimOf(MemberId self) =>
        committed.Configuration.Find(self) is null && !committed.Configuration.OutgoingVoters.Contains(self)
            ? -1
            : CommittedIndex;

    public Member? Find(MemberId id)
    {
        for (int i = configurations.Length - 1; i >= 0; i--)
        {
            if (configurations[i].Configuration.Find(id) is { } member)
            {
                return member;
            }
        }
        return null;
    }

    /// <summary>
    /// Returns whether the member is an old voter of a joint configuration. Its vote is needed until that configuration
    /// is left, even if the log starts with the joint configuration, and no earlier one has the voter's address (rule
    /// E4).
    /// </summary>
    public bool IsLeaving(MemberId id) => configurations.Any(at => at.Configuration.OutgoingVoters.Contains(id));

    /// <summary>
    /// Returns the member that has this name now, or null. If two have it, this is the one that is not a learner, which
    /// a newcomer would replace.
    /// </summary>
    public Member? Named(string name) =>
        Current.Members.Where(m => m.Name == name).MinBy(m => m.Role == MemberRole.Learner);

    /// <summary>
    /// Returns the peer URLs of the members with this name, from all configurations that count here. Guests are left
    /// out, because their addresses are only their own claim.
    /// </summary>
    public IReadOnlyList<string> UrlsOf(string name) =>
        [
            .. configurations
                .SelectMany(at => at.Configuration.Members)
                .Where(m => m.Name == name)
                .SelectMany(m => m.PeerUrls)
                .Distinct(),
        ];

    /// <summary>
    /// Returns the members with this name in the current configuration, and the admitted peer outside the configuration
    /// (guest) with this name if there is one.
    /// </summary>
    public IEnumerable<Member> Under(string name)
    {
        IEnumerable<Member> members = Current.Members.Where(m => m.Name == name);
        return guests.TryGetValue(name, out PeerHello? guest) ? members.Append(MemberOf(guest)) : members;
    }

    public bool IsGuest(MemberId id) => guests.Values.Any(g => g.From == id);

    /// <summary>Returns the learner that a guest would become if it were added.</summary>
    public static Member MemberOf(PeerHello guest) =>
        new(
            guest.From,
            guest.Incarnation,
            guest.Name,
            guest.Datacenter,
            MemberRole.Learner,
            guest.PeerUrls,
            guest.ClientUrls
        );

    /// <summary>
    /// Returns whether it is still unsettled which data directory owns this member id, because the configuration
    /// records none, or the entry that records one may still be lost (rule E1). A member that knows a later
    /// configuration is settled: it received that over a channel, so its directory was recorded before.
    /// </summary>
    /// <param name="id">The member's id.</param>
    /// <param name="claim">The configuration index that its hello states (see <see cref="ClaimOf"/>).</param>
    public bool AwaitsPin(MemberId id, long claim)
    {
        return claim <= CommittedIndex && configurations.Any(at => at.Configuration.Find(id) is { Incarnation: 0 });
    }

    /// <summary>
    /// Takes over the log's configurations, in ascending order, and its commit index. All but the last are committed
    /// even if this member has not heard so, because a leader appends a configuration only after the previous one is
    /// committed (rule E4).
    /// </summary>
    public void Adopt(IReadOnlyList<ConfigurationAt> history, long commit)
    {
        int newest = Math.Max(0, history.Count - 2);
        for (int i = newest; i < history.Count; i++)
        {
            if (history[i].Index <= commit)
            {
                newest = i;
            }
        }
        committed = history[newest];
        // A leaving voter is not among the members of a joint configuration, but it votes and counts until that is left
        // (rule E4). So keep the configuration before it, which has the voter's address.
        configurations = [.. history.Skip(committed.Configuration.IsJoint && newest > 0 ? newest - 1 : newest)];
        foreach (string name in guests.Keys.ToArray())
        {
            PeerHello guest = guests[name];
            bool waits =
                guest.ConfigurationIndex < 0
                    ? Named(name) is not null
                    : guest.ConfigurationIndex > committed.Index || IsLeaving(guest.From);
            if (!waits || Find(guest.From) is not null)
            {
                _ = guests.Remove(name);
            }
        }
        Version++;
    }

    /// <summary>
    /// Adds a guest, which is an admitted peer that no known configuration has, or replaces the guest of the same name.
    /// Returns false if there are too many guests already.
    /// </summary>
    public bool Welcome(PeerHello guest)
    {
        bool known = guests.TryGetValue(guest.Name, out PeerHello? before);
        if (!known && guests.Count >= MaxGuests)
        {
            return false;
        }
        guests[guest.Name] = guest;
        if (!known || before!.From != guest.From || !before.PeerUrls.SequenceEqual(guest.PeerUrls))
        {
            Version++;
        }
        return true;
    }

    /// <summary>Returns the peers to dial. They exclude this member, and any earlier member with its name.</summary>
    public IReadOnlyList<PeerTarget> Targets(MemberIdentity self, MemberAddresses addresses)
    {
        SortedDictionary<MemberId, PeerTarget> targets = new();
        foreach (PeerHello guest in guests.Values)
        {
            targets[guest.From] = new PeerTarget(guest.From, guest.Name, guest.Datacenter, guest.PeerUrls);
        }
        foreach (ConfigurationAt at in configurations)
        {
            foreach (Member member in at.Configuration.Members)
            {
                targets[member.Id] = addresses.TargetOf(member);
            }
        }
        // If this member's place was added without a name, its log has no name for it yet. So remove it by its id too.
        _ = targets.Remove(self.Id);
        return [.. targets.Values.Where(target => target.Name != self.Name)];
    }
}
