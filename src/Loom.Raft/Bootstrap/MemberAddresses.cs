using Loom.Raft.DataDirectory;
using Loom.Raft.Diagnostics;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Decides at which addresses the members of a formed cluster are dialled, so that they find each other again after one
/// of them has moved (rule N5). It is not thread-safe.
/// </summary>
/// <remarks>
/// <para>Normally the log has the address. There are three exceptions:</para>
/// <list type="bullet">
/// <item>A member that comes back at another address says so in its hello. It was admitted under its id, so it is
/// believed, and is dialled there from then on. The leader writes the new address to the log only after it has reached
/// the member there. So a mistyped address, or one at which another machine responds, never gets into the log.</item>
/// <item>An address that an operator sets has no such proof. So the address at which the member was last reached is
/// dialled too, until the member responds at the new one.</item>
/// <item>When many members move at once, none can reach another by the log. Then the list in this member's options
/// helps to find them. That list decides nothing, because each peer that responds must still prove its id.</item>
/// </list>
/// </remarks>
internal sealed class MemberAddresses
{
    private readonly MemberIdentity identity;
    private readonly ILogger log;
    private readonly SortedDictionary<string, IReadOnlyList<string>> hints = new(StringComparer.Ordinal);
    private readonly SortedDictionary<MemberId, Move> moves = [];
    private readonly SortedDictionary<MemberId, Said> said = [];
    private readonly SortedDictionary<MemberId, IReadOnlyList<string>> reached = [];
    private readonly IReadOnlyList<string>? started;

    // Configurations up to this index are older than the start of this member: its log had them then, or other members
    // knew them.
    private long startedAt;

    // The same bound for entries that other members held then without knowing them to be committed. Those may never
    // arrive here.
    private long heldByOthers;
    private long adopted;
    private bool hasCaughtUp;

    /// <summary>Starts with the addresses from the options and from the log.</summary>
    /// <param name="identity">This member's identity.</param>
    /// <param name="listed">The members as the options list them.</param>
    /// <param name="logged">The last configuration in the log when this member started.</param>
    /// <param name="loggedIndex">The index of that configuration.</param>
    /// <param name="log">The logger for addresses that are refused.</param>
    public MemberAddresses(
        MemberIdentity identity,
        IReadOnlyList<InitialMember> listed,
        Configuration logged,
        long loggedIndex,
        ILogger log
    )
    {
        this.identity = identity;
        this.log = log;
        startedAt = loggedIndex;
        foreach (InitialMember member in identity.IsFormed ? listed.Where(m => m.PeerUrls.Count > 0) : [])
        {
            if (member.Name == identity.Name)
            {
                started = [.. member.PeerUrls];
                moves[identity.Id] = new Move(started) { IsReached = true };
            }
            else if (
                logged.Members.LastOrDefault(m => m.Name == member.Name) is { } known
                && !known.PeerUrls.SequenceEqual(member.PeerUrls)
            )
            {
                hints[member.Name] = [.. member.PeerUrls];
            }
        }
    }

    /// <summary>A counter that grows when a member announces another address, or is reached at one.</summary>
    public long Version { get; private set; }

    /// <summary>The peer URLs that this member announces for itself, or null if those in the log apply.</summary>
    public IReadOnlyList<string>? OfSelf => moves.GetValueOrDefault(identity.Id)?.Urls;

    /// <summary>
    /// Notes the address in the hello of an admitted member. The member has moved if that address differs from the one
    /// in its own log. So a hello that was sent before an operator changed the address is not a move, because both
    /// still agreed then.
    /// </summary>
    /// <param name="theirs">The member's hello.</param>
    /// <param name="committed">The newest configuration that is known to be committed.</param>
    public void Hear(PeerHello theirs, Configuration committed)
    {
        Learn(theirs, committed);
        if (!hasCaughtUp)
        {
            startedAt = Math.Max(startedAt, theirs.ConfigurationIndex);
            heldByOthers = Math.Max(heldByOthers, theirs.LastIndex);
        }
        Member? here = committed.Find(theirs.From);
        // A new member is not in its own log yet. Then its hello is compared with the address under which it was added.
        bool moved =
            theirs.PeerUrls.Count > 0
            && (theirs.Current?.Find(theirs.From) ?? here) is { } logged
            && !logged.PeerUrls.SequenceEqual(theirs.PeerUrls)
            && here?.PeerUrls.SequenceEqual(theirs.PeerUrls) != true;
        Move? before = moves.GetValueOrDefault(theirs.From);
        if (!moved && before is not null)
        {
            _ = moves.Remove(theirs.From);
            Version++;
        }
        else if (moved && before?.Urls.SequenceEqual(theirs.PeerUrls) != true)
        {
            moves[theirs.From] = new Move(theirs.PeerUrls);
            Version++;
        }
    }

    /// <summary>Records that a member has responded to a dial, and was accepted.</summary>
    /// <param name="peer">The member's id.</param>
    /// <param name="urls">The URLs at which it was dialled. The list is empty for a channel that reuses the address of
    /// the control channel.</param>
    public void Reached(MemberId peer, IReadOnlyList<string> urls)
    {
        if (urls.Count > 0)
        {
            Version += reached.GetValueOrDefault(peer)?.SequenceEqual(urls) == false ? 1 : 0;
            reached[peer] = urls;
        }
        bool isThere = moves.GetValueOrDefault(peer)?.Urls.SequenceEqual(urls) == true;
        if (isThere && moves.GetValueOrDefault(peer) is { IsReached: false } move)
        {
            move.IsReached = true;
            Version++;
        }
    }

    /// <summary>
    /// Drops the announced addresses that are now committed. From then on the log counts, so that an operator can
    /// change an address while the member runs. But an entry from before this member's start is older than its options
    /// and does not override them, even if it arrives later.
    /// </summary>
    public void Adopt(Configuration committed, long index, Configuration newest)
    {
        if (started is not null && index > adopted && index <= Math.Max(startedAt, heldByOthers))
        {
            moves[identity.Id] = new Move(started) { IsReached = true };
        }
        adopted = index;
        foreach (MemberId gone in reached.Keys.Where(id => (committed.Find(id) ?? newest.Find(id)) is null).ToArray())
        {
            _ = reached.Remove(gone);
        }
        foreach (MemberId id in said.Keys.ToArray())
        {
            // An address that the log has gained since the hello is newer, unless the other member already knew that
            // entry.
            if (said[id].Index <= index && committed.Find(id)?.PeerUrls.SequenceEqual(said[id].Logged) != true)
            {
                _ = said.Remove(id);
            }
        }
        foreach (Member member in committed.Members)
        {
            // An uncommitted entry may bring back an older address of this member, so keep announcing the new one in
            // that case.
            if (
                moves.GetValueOrDefault(member.Id)?.Urls is { } urls
                && urls.SequenceEqual(member.PeerUrls)
                && (member.Id != identity.Id || newest.Find(member.Id)?.PeerUrls.SequenceEqual(urls) == true)
            )
            {
                _ = moves.Remove(member.Id);
            }
        }
    }

    /// <summary>
    /// Notes that this member follows a leader, or leads. Once it has caught up with what the others knew at its start,
    /// any later address in the log counts as an operator's decision, even if a connection was down when it was
    /// written.
    /// </summary>
    public void Follow() => hasCaughtUp |= adopted >= startedAt;

    /// <summary>
    /// Returns whether this member, as a leader, wrote its new address to the log, and that entry has now been lost.
    /// Its handshakes named an address that its own log had, so the others do not know that it has moved, and need a
    /// new handshake.
    /// </summary>
    public bool IsForgotten(Member? before, Configuration now) =>
        OfSelf is { } own
        && before?.PeerUrls.SequenceEqual(own) == true
        && now.Find(identity.Id)?.PeerUrls.SequenceEqual(own) == false;

    /// <summary>
    /// Returns where to dial a member: at the address that it has announced, or else at the one in the log. The target
    /// may also have a second address to try.
    /// </summary>
    public PeerTarget TargetOf(Member member)
    {
        PeerTarget logged = PeerTarget.Of(member);
        if (moves.GetValueOrDefault(member.Id) is { } move)
        {
            return logged with { Urls = move.Urls, Elsewhere = member.PeerUrls };
        }
        if (said.TryGetValue(member.Id, out Said place) && !place.Urls.SequenceEqual(member.PeerUrls))
        {
            return logged with { Elsewhere = place.Urls };
        }
        if (reached.TryGetValue(member.Id, out IReadOnlyList<string>? last) && !last.SequenceEqual(member.PeerUrls))
        {
            return logged with { Elsewhere = last };
        }
        // This member's log may have been behind when it started. So even an address that it learns later may be older
        // than the list.
        return
            hints.TryGetValue(member.Name, out IReadOnlyList<string>? listed) && !listed.SequenceEqual(member.PeerUrls)
            ? logged with
            {
                Elsewhere = listed,
            }
            : logged;
    }

    /// <summary>
    /// Returns the members with the new addresses at which they were reached. A move is left out if two members would
    /// then share an address.
    /// </summary>
    public IReadOnlyList<Member> Improve(IReadOnlyList<Member> members)
    {
        Member[] improved = [.. members];
        for (int i = 0; i < improved.Length; i++)
        {
            if (
                moves.GetValueOrDefault(improved[i].Id) is { IsReached: true } move
                && !move.Urls.SequenceEqual(improved[i].PeerUrls)
            )
            {
                improved[i] = improved[i] with { PeerUrls = [.. move.Urls] };
            }
        }
        // Repeat, because a member that falls back to its logged address may clash with one that has moved there, which
        // must then fall back too.
        while (Clash(members, improved) is (int at, string url, Member other))
        {
            Refuse(improved[at], url, other);
            improved[at] = improved[at] with { PeerUrls = members[at].PeerUrls };
        }
        return improved;
    }

    private static (int At, string Url, Member Other)? Clash(IReadOnlyList<Member> logged, Member[] improved)
    {
        for (int i = 0; i < improved.Length; i++)
        {
            // Two members of the same name may share an address: a lost directory, and the new one that replaces it
            // (rule E1).
            Member[] others = [.. improved.Where(m => m.Name != logged[i].Name)];
            foreach (string url in improved[i].PeerUrls.Except(logged[i].PeerUrls))
            {
                if (Array.Find(others, m => m.PeerUrls.Contains(url)) is { } other)
                {
                    return (i, url, other);
                }
            }
        }
        return null;
    }

    private void Refuse(Member member, string url, Member other)
    {
        Move move = moves[member.Id];
        if (!move.IsRefused)
        {
            move.IsRefused = true;
            log.LogError(
                RaftEvents.AddressTaken,
                "{Member} says that members reach it at {Url}, which is the address of {Other}. The cluster keeps the old address of {Member}. Start {Member} with an address of its own",
                member.Name,
                url,
                other.Name,
                member.Name,
                member.Name
            );
        }
    }

    /// <summary>
    /// Remembers the address in a member's hello, even if it is not a move. That member's log may already have the
    /// address while this member's does not, because one of them is behind or the entry is not committed. The member
    /// must be dialled there too, or it would never get a response. Nothing is written to the log for this.
    /// </summary>
    private void Learn(PeerHello theirs, Configuration committed)
    {
        if (theirs.PeerUrls.Count > 0 && committed.Find(theirs.From) is { } known)
        {
            bool isNews = said.GetValueOrDefault(theirs.From).Urls?.SequenceEqual(theirs.PeerUrls) != true;
            said[theirs.From] = new Said(theirs.PeerUrls, known.PeerUrls, theirs.ConfigurationIndex);
            Version += isNews && !known.PeerUrls.SequenceEqual(theirs.PeerUrls) ? 1 : 0;
        }
    }

    /// <summary>The address that a member stated in its last hello.</summary>
    /// <param name="Urls">The peer URLs in that hello.</param>
    /// <param name="Logged">The peer URLs that this member's log had for it at that time.</param>
    /// <param name="Index">The index of the newest committed configuration that the other member knew.</param>
    private readonly record struct Said(IReadOnlyList<string> Urls, IReadOnlyList<string> Logged, long Index);

    /// <summary>A new address that a member has announced, and that the log does not have yet.</summary>
    private sealed class Move(IReadOnlyList<string> urls)
    {
        public IReadOnlyList<string> Urls { get; } = urls;

        public bool IsReached { get; set; }

        public bool IsRefused { get; set; }
    }
}
