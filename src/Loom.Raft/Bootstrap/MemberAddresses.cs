using Loom.Raft.DataDirectory;
using Loom.Raft.Diagnostics;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Where the members of a formed cluster are reached. The log says it, and a member that comes back under another
/// address says so in its greeting (N5). It was let in under its id, so it is believed, and dialled there from then on.
/// The leader writes the new address into the log once it has reached the member there: an address that is written
/// wrongly, or that another machine responds at, never gets that far.
/// An address that an operator gives has no such proof. So the one at which the member was last reached holds, too,
/// until the member responds at the new one.
/// When many members move at once, none reaches another by the log. Then this member's own list helps to find them. A
/// list decides nothing: who responds must still prove its id. Not thread-safe.
/// </summary>
internal sealed class MemberAddresses
{
    private readonly MemberIdentity identity;
    private readonly ILogger log;
    private readonly SortedDictionary<string, IReadOnlyList<string>> hints = new(StringComparer.Ordinal);
    private readonly SortedDictionary<MemberId, Move> moves = [];
    private readonly SortedDictionary<MemberId, Said> said = [];
    private readonly SortedDictionary<MemberId, IReadOnlyList<string>> reached = [];
    private readonly IReadOnlyList<string>? started;

    // Up to this configuration the log is older than the start of this member: it was in the log then, or others knew it.
    private long startedAt;

    // The same for entries that others held then without knowing them to be committed. They may never come.
    private long heldByOthers;
    private long adopted;
    private bool hasCaughtUp;

    /// <param name="identity">This member.</param>
    /// <param name="listed">The members as the options list them.</param>
    /// <param name="logged">The configuration that the log ended with when this member was started.</param>
    /// <param name="loggedIndex">Its index.</param>
    /// <param name="log">Where an address that is refused is told.</param>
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

    /// <summary>Grows when a member says another address, or was reached at it.</summary>
    public long Version { get; private set; }

    /// <summary>Where this member says that it is reached; null: where the log says.</summary>
    public IReadOnlyList<string>? OfSelf => moves.GetValueOrDefault(identity.Id)?.Urls;

    /// <summary>
    /// A member was let in. It has moved if it names another address than its own log. A greeting that was sent before
    /// an operator changed the address does not: then both agreed.
    /// </summary>
    /// <param name="theirs">What it said.</param>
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
        // The log of a new member does not hold it yet: then its word stands against what was said when it was added.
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

    /// <summary>A member has responded, and was believed.</summary>
    /// <param name="peer">Who.</param>
    /// <param name="urls">Where it was dialled; empty: by a channel that goes where the control channel went.</param>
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
    /// What is committed is said: from then on the log counts, so that an operator can change it while the member runs.
    /// But an entry from before this member was started is older than its options, also where it arrives later.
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
            // What the log has learned since is newer, unless the other member knew that already.
            if (said[id].Index <= index && committed.Find(id)?.PeerUrls.SequenceEqual(said[id].Logged) != true)
            {
                _ = said.Remove(id);
            }
        }
        foreach (Member member in committed.Members)
        {
            // An entry that is not committed yet may have an older address of this member once more.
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
    /// This member follows a leader, or leads. Once it has what the others knew at its start, a later entry is an
    /// operator's word, also where a connection was down when it was written.
    /// </summary>
    public void Follow() => hasCaughtUp |= adopted >= startedAt;

    /// <summary>
    /// As a leader, this member wrote its new address into the log, and the entry is lost. Its greetings named an address
    /// that its own log had, so the others do not know that it has moved.
    /// </summary>
    public bool IsForgotten(Member? before, Configuration now) =>
        OfSelf is { } own
        && before?.PeerUrls.SequenceEqual(own) == true
        && now.Find(identity.Id)?.PeerUrls.SequenceEqual(own) == false;

    /// <summary>Where to dial a member: at the address that it said, or that the log has, and else at an older one.</summary>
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
        // This member's log may have been behind when it was started. So an address that it learns of later may be older
        // than the list, too.
        return
            hints.TryGetValue(member.Name, out IReadOnlyList<string>? listed) && !listed.SequenceEqual(member.PeerUrls)
            ? logged with
            {
                Elsewhere = listed,
            }
            : logged;
    }

    /// <summary>The members with the addresses at which they were reached. Two never have the same.</summary>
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
        // A member that goes back to its logged address may meet one there that has moved, and that goes back then.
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
            // Two entries of one name: a lost directory, and the new one that takes its place (E1).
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
    /// Its own log may have the address already, and this member's not: one of the two is behind, or the entry is not
    /// committed. It is dialled there, too, or it would never get a response. Nothing is written down for that.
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

    /// <summary>Where a member was at its last greeting.</summary>
    /// <param name="Urls">What it said.</param>
    /// <param name="Logged">What this member's log had then.</param>
    /// <param name="Index">The newest committed configuration that the other member knew.</param>
    private readonly record struct Said(IReadOnlyList<string> Urls, IReadOnlyList<string> Logged, long Index);

    /// <summary>An address that a member has said, and the log does not have yet.</summary>
    private sealed class Move(IReadOnlyList<string> urls)
    {
        public IReadOnlyList<string> Urls { get; } = urls;

        public bool IsReached { get; set; }

        public bool IsRefused { get; set; }
    }
}
