using Loom.Raft.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Bootstrap;

/// <summary>Why a connection with another member is refused, and by which side.</summary>
/// <param name="Peer">The name of the other member.</param>
/// <param name="IsTheirs">True if the other member refuses this one, and false if this member refuses the
/// other.</param>
/// <param name="Reason">The reason, which includes what to do about it.</param>
internal readonly record struct PeerProblem(string Peer, bool IsTheirs, string Reason)
{
    /// <summary>True if the other member's version is too old for the cluster's feature level.</summary>
    public bool IsTooOld { get; init; }

    public override string ToString() =>
        IsTheirs ? $"{Peer} refuses this member: {Reason}" : $"this member refuses {Peer}: {Reason}";
}

/// <summary>
/// Collects the current refusals between this member and its peers. All members of a cluster refuse a newcomer for the
/// same reason, so equal reasons are logged and shown in the status only once.
/// </summary>
internal sealed class PeerProblems(ILogger log)
{
    private readonly SortedDictionary<MemberId, PeerProblem> all = [];

    /// <summary>All current refusals in one line, or null if there are none.</summary>
    public string? Text =>
        all.Count == 0 ? null : string.Join("; ", all.Values.GroupBy(t => (t.IsTheirs, t.Reason)).Select(Sentence));

    /// <summary>
    /// Records the refusal for a peer, and logs it unless another peer has the same one. Returns true if it is new for
    /// this peer.
    /// </summary>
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

    /// <summary>Returns why a peer's version was refused, or null if it was not.</summary>
    public string? TooOld(MemberId peer) =>
        all.GetValueOrDefault(peer) is { IsTooOld: true } found ? found.Reason : null;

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
