using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Starts transfers of leadership, chooses the target if none is named, and tells the callers how each has ended (rule
/// E6). Only one transfer runs at a time, and a caller that asks meanwhile waits for that one.
/// </summary>
internal sealed class Transfers(
    ReplicaOptions options,
    RaftCore core,
    ConsensusDriver consensus,
    ReplicaEffects effects
)
{
    private readonly List<TransferRequest> running = [];
    private readonly List<PeerView> peers = [];

    /// <summary>The earliest deadline of a waiting caller, in ns, or long.MaxValue if none waits.</summary>
    public long NextDeadline { get; private set; } = long.MaxValue;

    /// <summary>
    /// Starts a transfer for a caller. The caller is completed at once if this member does not lead, is the target
    /// itself, or has no such voter.
    /// </summary>
    public void Begin(long now, TransferRequest request)
    {
        if (effects.Failure is not null)
        {
            End(request, effects.FailureCode);
            return;
        }

        if (core.Role != RaftRole.Leader)
        {
            End(request, RaftErrorCode.NotLeader);
            return;
        }

        if (request.Target == options.Id)
        {
            End(request, 0);
            return;
        }

        MemberId target = request.Target.IsNone ? Best(now) : request.Target;
        if (target.IsNone || core.Configuration.Find(target)?.Role != MemberRole.Voter)
        {
            End(request, RaftErrorCode.BadTransferTarget);
            return;
        }

        running.Add(request);
        NextDeadline = Math.Min(NextDeadline, request.Deadline);
        if (!core.Transferring)
        {
            consensus.Step(now, new TransferLeadership(target));
        }
    }

    /// <summary>
    /// Starts a transfer to the best voter, because this leader is unfit. Returns false if no other voter could take
    /// over.
    /// </summary>
    public bool TryHandOver(long now)
    {
        MemberId target = Best(now);
        if (target.IsNone)
        {
            return false;
        }

        consensus.Step(now, new TransferLeadership(target));
        return true;
    }

    /// <summary>
    /// Completes the callers whose transfer has ended. It has succeeded once another member leads, and has failed if
    /// the core has given up or the deadline has passed. Call it after every step.
    /// </summary>
    public void Check(long now)
    {
        if (running.Count == 0)
        {
            return;
        }

        NextDeadline = long.MaxValue;
        for (int i = running.Count - 1; i >= 0; i--)
        {
            TransferRequest request = running[i];
            bool done = !core.Leader.IsNone && core.Leader != options.Id;
            bool over = request.Deadline <= now || (core.Role == RaftRole.Leader && !core.Transferring);
            if (done || over)
            {
                running.RemoveAt(i);
                End(request, done ? 0 : RaftErrorCode.DeadlineExceeded);
            }
            else
            {
                NextDeadline = Math.Min(NextDeadline, request.Deadline);
            }
        }
    }

    public void FailAll(RaftErrorCode code)
    {
        running.ForEach(request => End(request, code));
        running.Clear();
        NextDeadline = long.MaxValue;
    }

    /// <summary>
    /// Returns the recently heard voter that has the most of the log, or None if there is none. Among equals it chooses
    /// the nearest.
    /// </summary>
    private MemberId Best(long now)
    {
        core.Peers(peers);
        PeerView best = default;
        foreach (PeerView peer in peers)
        {
            if (
                core.Configuration.Find(peer.Id)?.Role != MemberRole.Voter
                || now - peer.LastHeard > options.ElectionTimeout
            )
            {
                continue;
            }

            if (
                best.Id.IsNone
                || peer.Match > best.Match
                || (peer.Match == best.Match && peer.RoundTripNanoseconds < best.RoundTripNanoseconds)
            )
            {
                best = peer;
            }
        }

        return best.Id;
    }

    private void End(TransferRequest request, RaftErrorCode error) =>
        effects.Transfers.Add(new TransferCompletion(request, error));
}
