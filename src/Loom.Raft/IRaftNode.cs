namespace Loom.Raft;

/// <summary>
/// A replica of a replicated state machine: what Loom.Store builds on. Implemented by <c>RaftNode</c>; tests may put a
/// simpler one in its place.
/// All members are safe from any thread; callers' continuations never run on the node's threads.
/// </summary>
public interface IRaftNode : IAsyncDisposable
{
    /// <summary>
    /// Proposes a payload and completes when THIS replica has applied it, so the caller reads its own write here.
    /// It is then flushed on a majority.
    /// Exactly once: retries across leader changes are deduplicated by the node's session.
    /// Cancelling stops the waiting, not the write.
    /// </summary>
    /// <exception cref="RaftException">Outcome says NotApplied or Unknown.</exception>
    ValueTask<ProposalResult> ProposeAsync(ReadOnlyMemory<byte> payload, CancellationToken cancellationToken = default);

    /// <summary>As <see cref="ProposeAsync(ReadOnlyMemory{byte}, CancellationToken)"/>.</summary>
    /// <param name="payload">The machine's bytes.</param>
    /// <param name="isReserved">Where queues are full it is admitted into their reserve: for what gives space
    /// back, and for what must not starve.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="RaftException">Outcome says NotApplied or Unknown.</exception>
    ValueTask<ProposalResult> ProposeAsync(
        ReadOnlyMemory<byte> payload,
        bool isReserved,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Linearizable barrier: completes once this replica has applied everything that was committed before the call.
    /// Returns the read index.
    /// </summary>
    /// <exception cref="RaftException">NoQuorum, DeadlineExceeded, Stopped, Failed.</exception>
    ValueTask<long> ReadBarrierAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Hands leadership to a voter: the named one, or the best one when none is named. Completes when another member
    /// leads.
    /// </summary>
    ValueTask TransferLeadershipAsync(MemberId target = default, CancellationToken cancellationToken = default);

    /// <summary>
    /// Changes the members of the running cluster. Any member takes the call. Completes when the change is committed and
    /// in force here, and returns the configuration then. A new member does not vote before it has the data.
    /// </summary>
    /// <exception cref="MembershipRefusedException">The change contradicts the members as they are; nothing was
    /// changed.</exception>
    /// <exception cref="RaftException">Outcome Unknown: the change may still be made; ask for it again, which changes
    /// nothing where it is made already.</exception>
    ValueTask<Configuration> ChangeMembersAsync(MembershipChange change, CancellationToken cancellationToken = default);

    /// <summary>
    /// Captures the state of this replica as it stands, for a backup: cheap, and the replica goes on. The caller
    /// disposes of it.
    /// It holds what this replica has applied: ask for <see cref="ReadBarrierAsync"/> first to have everything in it
    /// that was acknowledged before.
    /// </summary>
    /// <exception cref="RaftException">Overloaded: two are held already. NoQuorum: the cluster has not formed, or
    /// nothing is applied yet. DeadlineExceeded, Stopped, Failed.</exception>
    ValueTask<RaftSnapshot> CaptureSnapshotAsync(CancellationToken cancellationToken = default);

    /// <summary>A consistent picture of this replica, cheap to read.</summary>
    RaftNodeStatus Status { get; }

    /// <summary>The configuration in force here.</summary>
    Configuration Configuration { get; }

    /// <summary>Asks the members for facts that are not in the log, and answers them.</summary>
    MemberRpc Rpc { get; }
}
