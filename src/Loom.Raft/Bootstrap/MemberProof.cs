using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Keeps a program from joining, or posing as a member, while authentication is enabled and the peer port checks no
/// certificates (rule N9). It is not thread-safe.
/// </summary>
/// <remarks>
/// Names, ids and addresses are public, but the random incarnations of the members' directories are not. Each member has
/// them in its log, so its hello proves that it is one. An empty directory has none. But the members dial the address that
/// the cluster has for it, and it repeats the incarnations of those callers when it dials back.
/// </remarks>
internal sealed class MemberProof(OwnCluster cluster)
{
    private readonly List<ulong> callers = [];

    /// <summary>
    /// The <see cref="PeerHello.Callers"/> for a peer that this member dials. A response must not carry them, because
    /// any program can call.
    /// </summary>
    public ulong[] Callers => IsPinned ? [] : [.. callers];

    private bool IsPinned =>
        cluster.IsFormed && cluster.Known.Committed.Find(cluster.Self.Id)?.Incarnation == cluster.Self.Incarnation;

    /// <summary>Notes the incarnation of a formed member that has dialled this one.</summary>
    public void Hear(PeerHello theirs)
    {
        if (theirs.ClusterId == 0 || IsPinned || callers.Contains(theirs.Incarnation))
        {
            return;
        }

        if (callers.Count == HelloItems.MaxCallers)
        {
            callers.RemoveAt(0);
        }

        callers.Add(theirs.Incarnation);
    }

    /// <summary>Returns the response that refuses a caller without proof, or null if it needs none or has it.</summary>
    public HelloResponse? Refuse(PeerHello theirs, LoginNeed need)
    {
        if (need == LoginNeed.None || theirs.IsCertified || !cluster.IsFormed || IsProven(theirs))
        {
            return null;
        }

        PeerHello untold = PeerHello.Untold(theirs.Channel);
        return need == LoginNeed.Unknown
            ? new HelloResponse(HelloVerdict.Unavailable, "it has not loaded its data yet", untold) { IsTold = true }
            : new HelloResponse(
                HelloVerdict.Unauthenticated,
                $"authentication is enabled, so {theirs.Name} joins only after a member has reached it at the peer URL that the cluster has for it. If this repeats, set that URL as root: loom member add, or loom member update {theirs.Name} --peer-urls URL",
                untold
            );
    }

    private bool IsProven(PeerHello theirs)
    {
        ulong[] known =
        [
            cluster.Self.Incarnation,
            .. IncarnationsOf(cluster.Initial.Members),
            .. IncarnationsOf(cluster.Known.Committed.Members),
            .. IncarnationsOf(cluster.Known.Current.Members),
        ];
        ulong[] shown =
        [
            theirs.Incarnation,
            theirs.PinnedForYou,
            .. theirs.Callers,
            .. IncarnationsOf(theirs.Initial),
            .. IncarnationsOf(theirs.Current?.Members ?? []),
        ];
        return shown.Any(one => one != 0 && known.Contains(one));
    }

    private static IEnumerable<ulong> IncarnationsOf(IReadOnlyList<Member> members) =>
        members.Select(member => member.Incarnation);
}
