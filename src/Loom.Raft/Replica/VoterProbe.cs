using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Finds out which voters can really write, before the leader changes the voters or the placement goal for a caller
/// (rule E12).
/// </summary>
/// <remarks>
/// A member that was well a moment ago may be dead by now. And in a quiet cluster, a member whose disk hangs still
/// responds to heartbeats and lacks no entry. So the leader appends an empty entry, and each old and new voter must
/// flush that entry or turn out to be missing.
/// </remarks>
internal sealed class VoterProbe(ReplicaOptions options, RaftCore core, ConsensusDriver consensus, IReplicaLog log)
{
    /// <summary>The max number of entries that are remembered. A request whose entry is forgotten uses a later one.</summary>
    private const int MaxProbes = 256;

    private readonly List<PeerView> peers = [];

    /// <summary>
    /// The empty entries, oldest first. Each request waits for the first one since it was asked. If all waited for the
    /// newest, requests that arrive faster than the voters flush would hold each other up without end.
    /// </summary>
    private readonly List<Probe> probes = [];

    /// <summary>
    /// Returns whether the leader knows which voters can write, so that it can decide on a change of the voters or of
    /// the placement goal. To find that out, it appends an empty entry and waits for their flushes. Call it again after
    /// false, which lasts a few election timeouts at most.
    /// </summary>
    /// <param name="now">The current time, in ns.</param>
    /// <param name="askedAt">The time at which this leader was first asked for the change.</param>
    /// <param name="current">The configuration in force.</param>
    /// <param name="wanted">The configuration after the change.</param>
    public bool IsKnown(long now, long askedAt, Configuration current, Configuration wanted)
    {
        if (wanted.Voters.SequenceEqual(current.Voters) && wanted.Goal == current.Goal)
        {
            return true;
        }

        Probe? probe = probes.Find(one => one.Term == core.Term && one.At >= askedAt) ?? Append(now);
        if (probe is null)
        {
            return false;
        }

        // A member that is missing has an election timeout to show that it is back.
        bool mayReturn = now - askedAt < options.ElectionTimeout;
        MemberId[] voters = [.. current.Voters.Union(wanted.Voters)];
        core.Peers(peers);
        return peers.TrueForAll(peer =>
            !voters.Contains(peer.Id) || (peer.IsMissing ? !mayReturn : peer.Match >= probe.Index)
        );
    }

    /// <summary>Appends an empty entry and remembers it. Returns null if the leader cannot append now.</summary>
    private Probe? Append(long now)
    {
        long before = log.LastIndex;
        consensus.Step(now, AppendNoOp.Instance);
        if (log.LastIndex == before)
        {
            return null;
        }

        if (probes.Count == MaxProbes)
        {
            probes.RemoveAt(0);
        }

        probes.Add(new Probe(core.Term, now, log.LastIndex));
        return probes[^1];
    }

    private sealed record Probe(long Term, long At, long Index);
}
