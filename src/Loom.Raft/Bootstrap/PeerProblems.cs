using Loom.Raft.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Bootstrap;

/// <summary>Why a connection with a member is refused, on which side.</summary>
/// <param name="Peer">Name of the other member.</param>
/// <param name="IsTheirs">The other member refuses this one.</param>
/// <param name="Reason">What to do about it is in there.</param>
internal readonly record struct PeerProblem(string Peer, bool IsTheirs, string Reason)
{
    public override string ToString() =>
        IsTheirs ? $"{Peer} refuses this member: {Reason}" : $"this member refuses {Peer}: {Reason}";
}

/// <summary>
/// What is the matter between this member and others. All members of a cluster refuse a newcomer for one reason, so the
/// log and the status have it once.
/// </summary>
internal sealed class PeerProblems(ILogger log)
{
    private readonly SortedDictionary<MemberId, PeerProblem> all = [];

    /// <summary>All in one line; null: nothing is wrong.</summary>
    public string? Text =>
        all.Count == 0 ? null : string.Join("; ", all.Values.GroupBy(t => (t.IsTheirs, t.Reason)).Select(Sentence));

    /// <summary>True: this is news.</summary>
    public bool Note(MemberId peer, PeerProblem trouble)
    {
        if (all.TryGetValue(peer, out PeerProblem before) && before == trouble)
        {
            return false;
        }
        if (!all.Values.Any(t => t.IsTheirs == trouble.IsTheirs && t.Reason == trouble.Reason))
        {
            log.LogError(RaftEvents.PeerRefused, "{Problem}", trouble);
        }
        all[peer] = trouble;
        return true;
    }

    public void Forget(MemberId peer) => _ = all.Remove(peer);

    public void ForgetAllBut(Func<MemberId, bool> stays)
    {
        foreach (MemberId gone in all.Keys.Where(id => !stays(id)).ToArray())
        {
            Forget(gone);
        }
    }

    private static string Sentence(IGrouping<(bool IsTheirs, string Reason), PeerProblem> same)
    {
        string names = string.Join(", ", same.Select(t => t.Peer).Order(StringComparer.Ordinal));
        return same.Key.IsTheirs && same.Skip(1).Any()
            ? $"{names} refuse this member: {same.Key.Reason}"
            : new PeerProblem(names, same.Key.IsTheirs, same.Key.Reason).ToString();
    }
}
