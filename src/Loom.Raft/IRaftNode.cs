using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Sessions;

namespace Loom.Raft;

/// <summary>
/// A replica of a replicated state machine: what Loom.Store builds on. Implemented by <c>RaftNode</c>; tests may put a
/// simpler one in its place.
/// <c>RaftNode</c> describes the members.
/// All members are safe from any thread; callers' continuations never run on the node's threads (N1).
/// </summary>
internal interface IRaftNode : IAsyncDisposable
{
    ValueTask<ProposalResult> ProposeAsync(
        ProposalBody body,
        bool isReserved,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Proposes a write that may share its entry with others that wait (P7). It is not empty, and applying it waits for
    /// no data. The bytes are copied before the call returns.
    /// </summary>
    ValueTask<ProposalResult> ShareAsync(
        ReadOnlySpan<byte> write,
        bool isReserved,
        int history,
        CancellationToken cancellationToken
    ) => ProposeAsync(new ProposalBody(write) { History = history }, isReserved, cancellationToken);

    /// <summary>
    /// Proposes in the session of a client, or opens one: its id is the index of the result (P6). OutcomeLost: the
    /// session has ended. NotApplied speaks only of this call, and not of the client's other attempts.
    /// </summary>
    ValueTask<ProposalResult> ProposeAsync(ProposalBody body, bool isReserved, ClientProposal client);

    /// <inheritdoc cref="SessionTable.OwnerOf"/>
    SessionOwner? OwnerOf(long session);

    /// <summary>A barrier that asks the leader (R1). It neither uses a read lease nor asks for one.</summary>
    ValueTask<long> ReadIndexAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// The read lease for this scope that is valid now, or null. If the configuration has this scope, the call makes this
    /// member ask for a lease, or keep it.
    /// </summary>
    /// <param name="scope">A <see cref="Configuration.ReadLeaseScope"/> that the whole read lies in (G9).</param>
    ReadLease? TakeReadLease(string scope = "") => null;

    /// <summary>Completes once the entry that a lease has named is applied here. Under a new leader it asks that one.</summary>
    ValueTask<long> WaitForAsync(ReadLease lease, long index, CancellationToken cancellationToken) =>
        ReadIndexAsync(cancellationToken);

    ValueTask TransferLeadershipAsync(MemberId target = default, CancellationToken cancellationToken = default);

    ValueTask<Configuration> ChangeMembersAsync(MembershipChange change, CancellationToken cancellationToken = default);

    /// <summary>
    /// Captures the state of this replica as it stands, for a backup: cheap, and the replica goes on. The caller
    /// disposes of it.
    /// It holds what this replica has applied: ask for <see cref="ReadIndexAsync"/> first to have everything in it
    /// that was acknowledged before.
    /// </summary>
    /// <exception cref="RaftException">Overloaded: two are held already. NoQuorum: the cluster has not formed, or
    /// nothing is applied yet. DeadlineExceeded, Stopped, Failed.</exception>
    ValueTask<RaftSnapshot> CaptureSnapshotAsync(CancellationToken cancellationToken = default);

    RaftNodeStatus Status { get; }

    Configuration Configuration { get; }

    /// <summary>Of the state that readers see, or a little ahead of it. Null: an observer is between two histories.</summary>
    Lineage? Lineage => Lineage.Empty;

    /// <summary>Asks the members for facts that are not in the log, and responds to their requests.</summary>
    MemberRpc Rpc { get; }

    /// <summary>
    /// The first step of closing, which a caller may take early: <see cref="RaftNodeOptions.LeaveOnStop"/>. The node still
    /// serves meanwhile. It runs once, and never throws.
    /// </summary>
    Task LeaveAsync() => Task.CompletedTask;

    /// <summary>
    /// Replaces the files of the log, and completes once none of them holds an entry that was appended before the call.
    /// That takes two checkpoints. The task never completes if this member fails or closes first.
    /// </summary>
    internal Task RenewLogAsync() => Task.CompletedTask;
}
