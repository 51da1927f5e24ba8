using Loom.Raft.Consensus.ReadLeases;

namespace Loom.Raft.Consensus;

/// <summary>Transfers leadership to a named voter (rule E6, and section 3.10 of the Raft thesis).</summary>
/// <remarks>
/// <para>The leader stops taking proposals and reads, and lets the target catch up. It then orders the target to
/// campaign, with a <see cref="TimeoutNow"/>. If the target does not lead by the deadline, the leader goes on as
/// before.</para>
/// <para>That order overrides the voters' promise to elect no other leader, so all read leases must end before it is
/// sent (rule G5).</para>
/// </remarks>
internal sealed class LeadershipTransfer(CoreState state, Replicator replicator, LeaderReads reads, LeaderLeases leases)
{
    private MemberId target;
    private bool ordered;

    /// <summary>
    /// The newest term in which this member has sent a <see cref="TimeoutNow"/>. That message may still arrive at any
    /// later time of the term.
    /// </summary>
    private long orderedIn;

    /// <summary>The time at which the transfer is given up, or long.MaxValue if none is under way.</summary>
    public long Deadline { get; private set; } = long.MaxValue;

    public bool IsActive => !target.IsNone;

    private bool AwaitsLeases => leases.Granted.Count > 0;

    /// <summary>
    /// Starts a transfer to a voter. It does nothing if the target is this member, is no voter, or is the target
    /// already.
    /// </summary>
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

    /// <summary>
    /// Tells the target to campaign, once it has flushed the whole log and all read leases have ended. It does so only
    /// once in a transfer.
    /// </summary>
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
            ordered = true;
            orderedIn = state.Term;
            state.Send(new TimeoutNow(state.Self, target, state.Term));
        }
    }

    /// <summary>
    /// Ends the transfer of leadership if the target has not become the leader in time. This member then goes on
    /// leading.
    /// </summary>
    public void GiveUpIfOverdue()
    {
        // A dead holder never releases its lease. Extend the deadline, so that the target has time after the expiry.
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
