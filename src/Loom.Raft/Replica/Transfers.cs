using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Runs hand-overs of leadership (E6): picks a target where none is named, and tells the callers how it ended. At most
/// one is under way; who asks meanwhile joins it.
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

    /// <summary>Earliest deadline of a caller.</summary>
    public long NextDeadline { get; private set; } = long.MaxValue;

    /// <summary>A caller asks for one.</summary>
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

    /// <summary>This leader should not go on leading. False: no other member can.</summary>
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
    /// After every step: done when another member leads, over when the core gave up, or at the deadline.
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
    /// The voter that was heard lately and holds most of the log; of equals the nearest. None: there is none.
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
