using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Finds out which voters can write, before the leader changes them or the goal for a caller (E12). A member that was
/// well a moment ago may be dead by now. And in a quiet cluster a member whose disk hangs responds to heartbeats and
/// lacks nothing. So the leader appends an empty entry, and each voter of before and after must flush it or turn out to
/// be missing.
/// </summary>
internal sealed class VoterProbe(ReplicaOptions options, RaftCore core, ConsensusDriver consensus, IReplicaLog log)
{
    private readonly List<PeerView> peers = [];
    private (long Term, long At, long Index) probe = (-1, 0, 0);

    /// <summary>Whether the leader can decide now. False for a few election timeouts at most: ask again.</summary>
    /// <param name="now">The time.</param>
    /// <param name="askedAt">When this leader was first asked for the change.</param>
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
