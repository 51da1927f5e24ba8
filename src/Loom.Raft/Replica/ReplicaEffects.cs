using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// What one step of a replica asks its driver to do. The next step overwrites it, so the driver must take what it needs
/// before then.
/// </summary>
/// <remarks>
/// The driver may carry out the parts at once and in any order. The replica itself holds back the messages that wait
/// for a flush (rule L8), and the entries that are not flushed here (rule L9).
/// </remarks>
internal sealed class ReplicaEffects
{
    /// <summary>
    /// The consensus messages to send on the control channels. Those for one peer must keep their order.
    /// </summary>
    public List<Message> Control { get; } = [];

    /// <summary>
    /// The proposals and receipts to send on the forward channels. The driver drops a message for a peer without a
    /// connection, and must then report <see cref="PeerDisconnected"/> once.
    /// </summary>
    public List<ForwardMessage> Forward { get; } = [];

    /// <summary>
    /// True if the log has something to write. The driver must take a batch from it, unless one is being written.
    /// </summary>
    public bool LogWork { get; set; }

    /// <summary>The batches to hand to the applier, in order.</summary>
    public List<ApplyWork> Apply { get; } = [];

    /// <summary>
    /// A snapshot to hand to the applier after the batches of <see cref="Apply"/>, or null. The driver must bring back
    /// what <see cref="Applier.Switch"/> returns, as an event.
    /// </summary>
    public InstallWork? Install { get; set; }

    /// <summary>
    /// The downloaded snapshots that will not be installed, each with the reason. The driver must dispose of them.
    /// </summary>
    public List<DiscardedSnapshot> Discarded { get; } = [];

    /// <summary>True if <see cref="ReplicaCore.WantedSnapshot"/> has changed in this step.</summary>
    public bool SnapshotWanted { get; set; }

    /// <summary>
    /// The requests for a snapshot of this replica. The driver must let the applier capture its state between two
    /// batches, and answer each with a <see cref="StateCaptured"/> event.
    /// </summary>
    public List<CaptureRequested> Captures { get; } = [];

    public List<ProposalCompletion> Proposals { get; } = [];

    public List<ReadCompletion> Reads { get; } = [];

    public List<TransferCompletion> Transfers { get; } = [];

    public List<MembershipCompletion> Changes { get; } = [];

    /// <summary>
    /// The reason given for a change of the members that lets the cluster tolerate fewer failures, or null if this step
    /// made no such change (rule E7). The driver logs it.
    /// </summary>
    public string? AcceptedRisk { get; set; }

    /// <summary>
    /// The time by which the driver must run another step, if need be with an <see cref="Awake"/> event, in ns.
    /// </summary>
    public long NextWake { get; set; }

    /// <summary>
    /// True if the driver should publish a new status, for example because the role, the term, the leader or the quorum
    /// has changed.
    /// </summary>
    public bool StatusChanged { get; set; }

    /// <summary>
    /// True if this leader has started a transfer of leadership because its own disk, applier or state is in trouble
    /// (rules E8 and N3). The driver logs it.
    /// </summary>
    public bool Unfit { get; set; }

    /// <summary>
    /// True if this leader has stepped down because its links are too narrow (rule E8). The driver must then reset its
    /// control connections. Until the appends that wait there have arrived, the followers would hear a leader.
    /// </summary>
    public bool HasResigned { get; set; }

    /// <summary>
    /// The error that has stopped this replica, or null. Once set it stays, and the replica sends, writes and
    /// acknowledges nothing more (rules L1 and L10, decision 0030).
    /// </summary>
    public Exception? Failure { get; set; }

    /// <summary>
    /// The error that callers get after a <see cref="Failure"/>. It is <c>Stopped</c> for a member that was removed,
    /// and otherwise <c>Failed</c>.
    /// </summary>
    public RaftErrorCode FailureCode =>
        Failure is RaftException { Code: RaftErrorCode.Stopped } ? RaftErrorCode.Stopped : RaftErrorCode.Failed;

    public void Clear()
    {
        Control.Clear();
        Forward.Clear();
        LogWork = false;
        Apply.Clear();
        Install = null;
        Discarded.Clear();
        SnapshotWanted = false;
        Captures.Clear();
        Proposals.Clear();
        Reads.Clear();
        Transfers.Clear();
        Changes.Clear();
        AcceptedRisk = null;
        StatusChanged = false;
        Unfit = false;
        HasResigned = false;
    }
}

/// <summary>A downloaded snapshot that is not needed or does not fit, with the reason for a log message.</summary>
internal readonly record struct DiscardedSnapshot(IStateInstallation Installation, string Reason);

/// <summary>
/// Tells a caller how its transfer of leadership has ended. <paramref name="Error"/> is 0 after a success.
/// </summary>
internal readonly record struct TransferCompletion(TransferRequest Request, RaftErrorCode Error);
