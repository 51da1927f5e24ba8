using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Sessions;

namespace Loom.Raft;

/// <summary>
/// A replica of a replicated state machine, as Loom.Store uses it. <c>RaftNode</c> implements it, and documents the
/// methods that have no comment here. Tests may substitute a simpler implementation.
/// </summary>
/// <remarks>
/// Any thread may call any method. The continuations of callers never run on the node's own threads (rule N1).
/// </remarks>
internal interface IRaftNode : IAsyncDisposable
{
    ValueTask<ProposalResult> ProposeAsync(
        ProposalBody body,
        bool isReserved,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Proposes a write that may share its log entry with other waiting writes (rule P7). The write must not be empty,
    /// and applying it must never wait for data, because an entry cannot pause halfway. The bytes are copied before the
    /// call returns.
    /// </summary>
    ValueTask<ProposalResult> ShareAsync(
        ReadOnlySpan<byte> write,
        bool isReserved,
        CancellationToken cancellationToken
    ) => ProposeAsync(new ProposalBody(write), isReserved, cancellationToken);

    /// <summary>
    /// Proposes a write in a client's session, or opens such a session, whose id is then the index in the result
    /// (rule P6).
    /// </summary>
    /// <remarks>
    /// The error OutcomeLost means that the session has ended. The outcome NotApplied refers only to this call, and not
    /// to the client's other attempts.
    /// </remarks>
    ValueTask<ProposalResult> ProposeAsync(ProposalBody body, bool isReserved, ClientProposal client);

    /// <inheritdoc cref="SessionTable.OwnerOf"/>
    SessionOwner? OwnerOf(long session);

    /// <summary>
    /// Asks the leader for a read index, and completes when this replica has applied it (rule R1). It neither uses a
    /// read lease nor asks for one.
    /// </summary>
    ValueTask<long> ReadIndexAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns the read lease for this scope if one is valid now, or null. If the configuration has this scope, the
    /// call also makes this member ask for a lease, or keep the one it has.
    /// </summary>
    /// <param name="scope">A <see cref="Configuration.ReadLeaseScope"/> that contains the whole read (rule G9).</param>
    ReadLease? TakeReadLease(string scope = "") => null;

    /// <summary>
    /// Completes when this replica has applied the index that a read lease requires. If the leader changes, it asks the
    /// new leader for a read index instead.
    /// </summary>
    ValueTask<long> WaitForAsync(ReadLease lease, long index, CancellationToken cancellationToken) =>
        ReadIndexAsync(cancellationToken);

    /// <summary>
    /// Returns for how long bulk work may go on before it asks again. While a healthy replica is behind, it waits for
    /// half a second and then returns zero (rule P10).
    /// </summary>
    ValueTask<TimeSpan> AskPaceAsync(CancellationToken cancellationToken) => new(TimeSpan.FromHours(1));

    ValueTask TransferLeadershipAsync(MemberId target = default, CancellationToken cancellationToken = default);

    ValueTask<Configuration> ChangeMembersAsync(MembershipChange change, CancellationToken cancellationToken = default);

    /// <summary>
    /// Captures the current state of this replica, for a backup. That is cheap, and the replica keeps running. The
    /// caller must dispose the result.
    /// </summary>
    /// <remarks>
    /// The capture holds what this replica has applied. Call <see cref="ReadIndexAsync"/> first if it must include all
    /// writes that were acknowledged before.
    /// </remarks>
    /// <exception cref="RaftException">Overloaded: two captures are already held. NoQuorum: the cluster has not formed,
    /// or nothing is applied yet. The other codes are DeadlineExceeded, Stopped and Failed.</exception>
    ValueTask<RaftSnapshot> CaptureSnapshotAsync(CancellationToken cancellationToken = default);

    RaftNodeStatus Status { get; }

    Configuration Configuration { get; }

    /// <summary>
    /// The terms and the restores that have produced the state that readers see. It may be slightly ahead of that
    /// state.
    /// </summary>
    Lineage Lineage => Lineage.Empty;

    /// <summary>Sends requests to other members for facts that are not in the log, and answers theirs.</summary>
    MemberRpc Rpc { get; }

    /// <summary>
    /// Gives this member's vote away, if <see cref="RaftNodeOptions.LeaveOnStop"/> is set. That is the first step of
    /// closing, and a caller may take it early. The node still serves meanwhile. It runs only once, and never throws.
    /// </summary>
    Task LeaveAsync() => Task.CompletedTask;

    /// <summary>
    /// Replaces the files of the log, and completes once none of them holds an entry that was appended before the call.
    /// That takes two checkpoints. The task never completes if this member fails or closes first.
    /// </summary>
    internal Task RenewLogAsync() => Task.CompletedTask;
}
