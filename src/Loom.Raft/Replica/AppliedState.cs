using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// The state machine's state on this member, from the loop's side: which entries the applier gets, whether the state
/// equals that of the majority (S5), and which state takes its place.
/// </summary>
internal sealed class AppliedState(
    RaftCore core,
    ConsensusDriver consensus,
    ApplyQueue applyQueue,
    StateExchange exchange,
    StateSwitch stateSwitch,
    Checkpoints checkpoints,
    Proposer proposer,
    ReadBarrier reads,
    ReplicaEffects effects
)
{
    /// <summary>A damaged entry that another member has only in its state (L11). 0: there was none.</summary>
    private long compactedEntry;

    /// <summary>The applier cannot go on with this state. A member that has got further has a better one (S9).</summary>
    public bool LacksData { get; set; }

    /// <summary>When <see cref="Advance"/> is due.</summary>
    public long NextDeadline => stateSwitch.IsUnderWay ? long.MaxValue : exchange.NextTick;

    /// <summary>Hands committed entries to the applier, or the state that is to replace the present one.</summary>
    public void Advance(long now)
    {
        Compare(now);
        if (!exchange.IsQuarantined)
        {
            applyQueue.Advance(core.Commit);
        }

        stateSwitch.Advance(proposer);
        stateSwitch.NoticeWanted(exchange.IsQuarantined || LacksData || compactedEntry == applyQueue.HandedOver + 1);
        core.Inputs.LacksState = stateSwitch.Wanted is not null || stateSwitch.IsUnderWay;
        reads.ServeLeased(applyQueue.Applied);
    }

    /// <summary>The applier finished a batch.</summary>
    public void OnApplied(long now, AppliedBatch batch)
    {
        applyQueue.Done(batch);
        exchange.Applied(now, core.Term, core.Configuration, batch.Marks);

        // After the state was found to be wrong, the outcomes of calls in flight are not reported. The sessions of the
        // state that replaces it settle these calls (P3).
        if (!exchange.IsQuarantined)
        {
            foreach (LocalOutcome outcome in batch.Local)
            {
                proposer.OnOutcome(outcome);
            }

            proposer.OnApplied(applyQueue.Applied);
        }

        TellApplied(now);
    }

    /// <summary>
    /// The state jumped over entries that were never applied here. Callers that wait for one of them are settled by
    /// the sessions of the new state (P3).
    /// </summary>
    public void OnInstalled(long now, SnapshotInstalled installed)
    {
        SessionInquiry inquiry = stateSwitch.Done();
        applyQueue.Jump(installed.Opened);
        checkpoints.Replace(installed.Opened);
        exchange.Forget();
        proposer.OnJump(installed.Opened.Index, installed.Opened.Term, inquiry, installed.Responses);
        effects.StatusChanged = true;
        TellApplied(now);
    }

    /// <summary>
    /// A damaged entry has no copy (L11). If it is applied, a checkpoint takes its place, and members that lack it get a
    /// snapshot. If another member's state holds it, this member takes a snapshot. Otherwise this member cannot go on.
    /// </summary>
    public void OnEntryLost(long now, EntriesFetched lost)
    {
        if (lost.First <= checkpoints.Index && !exchange.IsQuarantined)
        {
            checkpoints.CutDamaged(now, lost.Last);
        }
        else if (lost.First <= lost.HighestBase)
        {
            compactedEntry = lost.First;
        }
        else if (lost.AllResponded && lost.First > applyQueue.HandedOver)
        {
            throw lost.Damage;
        }
    }

    private void TellApplied(long now)
    {
        reads.OnApplied(applyQueue.Applied);
        consensus.Step(now, new Applied(applyQueue.Applied));
    }

    /// <summary>
    /// S5. While the applier switches to another state nothing is checked: what was reported is of the one that goes,
    /// and a verdict would meet the one that comes.
    /// </summary>
    private void Compare(long now)
    {
        if (stateSwitch.IsUnderWay)
        {
            return;
        }

        bool wasWrong = exchange.IsQuarantined;
        effects.StatusChanged |= exchange.Compare(now, core.Configuration);
        if (exchange.IsQuarantined && !wasWrong)
        {
            reads.FailAll(RaftErrorCode.Corruption);
        }
    }
}
