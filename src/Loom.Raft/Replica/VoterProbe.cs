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
    private readonly List<PeerView> peers = [];
    private (long Term, long At, long Index) probe = (-1, 0, 0);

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
        if (probe.Term != core.Term || probe.At < askedAt)
        {
            long before = log.LastIndex;
            consensus.Step(now, AppendNoOp.Instance);
            if (log.LastIndex == before)
            {
                return false;
            }

            probe = (core.Term, now, log.LastIndex);
        }

        // A member that is missing has an election timeout to show that it is back.
        bool mayReturn = now - askedAt < options.ElectionTimeout;
        MemberId[] voters = [.. current.Voters.Union(wanted.Voters)];
        core.Peers(peers);
        return peers.TrueForAll(peer =>
            !voters.Contains(peer.Id) || (peer.IsMissing ? !mayReturn : peer.Match >= probe.Index)
        );
    }
}
