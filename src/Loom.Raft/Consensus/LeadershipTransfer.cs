using Loom.Raft.Consensus.ReadLeases;

namespace Loom.Raft.Consensus;

/// <summary>
/// Hands leadership over to a named voter (E6, thesis 3.10): the target catches up, is told to campaign, and has until
/// the deadline. Meanwhile the leader takes no proposals and no reads. The order overrides the voters' promises, so all
/// read leases end before it (G5).
/// </summary>
internal sealed class LeadershipTransfer(CoreState state, Replicator replicator, LeaderReads reads, LeaderLeases leases)
{
    private MemberId target;
    private bool ordered;

    /// <summary>The newest term in which an order was sent. It may arrive at any later time of that term.</summary>
    private long orderedIn;

    /// <summary>When the transfer is given up; long.MaxValue: none is under way.</summary>
    public long Deadline { get; private set; } = long.MaxValue;

    public bool IsActive => !target.IsNone;

    private bool AwaitsLeases => leases.Granted.Count > 0;

    /// <summary>Ignored for a target that is no other voter, or is the target already.</summary>
    public void Begin(MemberId to)
    {
        int position = state.Quorum.PositionOf(to);
        if (to == state.Self || !state.Quorum.IsVoter(position) || target == to)
        {
            return;
        }

        reads.RefuseAll();
        leases.AreSuspended = true;
        leases.RecallAll();
        Start(to);
        replicator.SendAppends(replicator.Members[position]);
        OrderCampaign();
    }

    /// <summary>Tells the target to campaign, once, as soon as it holds the whole log and no read lease is out.</summary>
    public void OrderCampaign()
    {
        if (
            IsActive
            && !ordered
            && !AwaitsLeases
            && replicator.Find(target) is { } member
            && member.Match == state.Log.LastIndex
        )
        {
            (ordered, orderedIn) = (true, state.Term);
            state.Send(new TimeoutNow(state.Self, target, state.Term));
        }
    }

    /// <summary>The target did not become leader in time: this member goes on leading.</summary>
    public void GiveUpIfOverdue()
    {
        // The lease of a dead holder ends by time. The target gets its chance after that.
        if (IsActive && AwaitsLeases)
        {
            Deadline = Math.Max(Deadline, state.Now + (state.ElectionTimeout / 2));
        }

        if (state.Now < Deadline)
        {
            return;
        }
        End();
        state.Output.StateChanged = true;
    }

    public void End()
    {
        target = MemberId.None;
        Deadline = long.MaxValue;
        ordered = false;
        leases.AreSuspended = orderedIn == state.Term;
    }

    private void Start(MemberId to)
    {
        target = to;
        Deadline = state.Now + state.ElectionTimeout;
        ordered = false;
    }
}
