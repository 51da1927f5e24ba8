using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Manages the applier from the loop's side. It hands out committed entries, passes the results to the waiting writes
/// and reads, and replaces the state with a snapshot when that is needed.
/// </summary>
/// <remarks>
/// It holds no state of the application. It also checks that this replica's hash equals that of the majority, and stops
/// handing out entries if it does not (rule S5).
/// </remarks>
internal sealed class ApplierDriver(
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
    /// <summary>
    /// The index of a damaged entry that no other log has, but another member's state contains. Only a snapshot can get
    /// this replica past it (rule L11). It is 0 if there was none.
    /// </summary>
    private long compactedEntry;

    /// <summary>
    /// True while the applier is stuck because this state has lost data that the next entries need. The snapshot of a
    /// member that has got further then helps (rule S9).
    /// </summary>
    public bool LacksData { get; set; }

    /// <summary>The time at which <see cref="Advance"/> must be called at the latest, in ns.</summary>
    public long NextDeadline => stateSwitch.IsUnderWay ? long.MaxValue : exchange.NextTick;

    /// <summary>
    /// Hands the applier the newly committed entries, or a snapshot that is to replace its state. Call it once in each
    /// step.
    /// </summary>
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

    /// <summary>
    /// Takes the result of an applied batch, and completes the writes and reads that have waited for it.
    /// </summary>
    public void OnApplied(long now, AppliedBatch batch)
    {
        applyQueue.Done(batch);
        exchange.Applied(now, core.Term, core.Configuration, batch.Marks);

        // The outcomes of a wrong state must not reach callers. They get their results later, from the session table of
        // the snapshot that replaces this state (rule P3).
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
    /// Continues from a snapshot that the applier has switched to. Callers that wait for a skipped entry get their
    /// results from the snapshot's session table (rule P3).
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

    /// <summary>Handles a damaged log entry of which no member has sent a copy (rule L11).</summary>
    /// <remarks>
    /// If a checkpoint here contains the entry, the log is cut up to it, and members that lack it get a snapshot. If
    /// another member's state contains it, this member asks for a snapshot. Otherwise this member cannot go on, and
    /// fails once all members have responded.
    /// </remarks>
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
    /// Compares this replica's hashes with those of the others, and fails all reads if its state turns out to be wrong
    /// (rule S5). It waits while the applier switches to a snapshot, because a verdict on the old state would hit the
    /// new one.
    /// </summary>
    private void Compare(long now)
    {
        if (stateSwitch.IsUnderWay)
        {
            return;
        }

        exchange.ReportIfIdle(now, core.Term, core.Configuration, new(applyQueue.Applied, applyQueue.ApplyHash));
        bool wasWrong = exchange.IsQuarantined;
        effects.StatusChanged |= exchange.Compare(now, core.Configuration);
        if (exchange.IsQuarantined && !wasWrong)
        {
            reads.FailAll(RaftErrorCode.Corruption);
        }
    }
}
