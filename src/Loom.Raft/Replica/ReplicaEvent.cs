using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Snapshots;

namespace Loom.Raft.Replica;

/// <summary>Something that has happened to a <see cref="ReplicaCore"/>.</summary>
/// <remarks>
/// The driver, which is the host's loop or the simulator, collects events and passes many of them to one step. Their
/// writes then share one batch of proposals, their reads share one round, and all share one set of effects.
/// </remarks>
internal abstract record ReplicaEvent;

/// <summary>
/// A request of a caller on this member. The replica handles it even after it has failed, so that the caller gets a
/// result.
/// </summary>
internal abstract record CallerEvent : ReplicaEvent;

/// <summary>
/// The time of <see cref="ReplicaEffects.NextWake"/> has come, or the loop has woken for another reason. The event
/// carries no time, because each step gets the time as an argument (rule T1).
/// </summary>
internal sealed record Awake : ReplicaEvent
{
    public static readonly Awake Instance = new();
}

/// <summary>A consensus message arrived on a peer's control channel.</summary>
internal sealed record PeerMessage(Message Message) : ReplicaEvent;

/// <summary>A message arrived on a peer's forward channel.</summary>
internal sealed record PeerForward(ForwardMessage Message) : ReplicaEvent;

/// <summary>A chunk of a large message has arrived, which shows that the peer is alive (rule P5).</summary>
internal sealed record PeerHeard(MemberId Peer) : ReplicaEvent;

/// <summary>
/// A failure detector other than the replica's own suspects the peer (rule E2). The simulator injects false suspicions
/// in this way.
/// </summary>
internal sealed record PeerSilent(MemberId Peer) : ReplicaEvent;

/// <summary>A channel to a peer came up (both directions are usable).</summary>
internal sealed record PeerConnected(MemberId Peer, PeerChannel Channel) : ReplicaEvent;

/// <summary>A channel to a peer went down: what was in flight on it may or may not have arrived.</summary>
internal sealed record PeerDisconnected(MemberId Peer, PeerChannel Channel) : ReplicaEvent;

/// <summary>
/// The log batch with this sequence was written and flushed, or has failed with an error. An error stops the member
/// (rule L1).
/// </summary>
internal sealed record LogBatchCompleted(long Sequence, Exception? Error) : ReplicaEvent;

/// <summary>
/// The log cannot write its current batch, nor any later one, because the disk is full (rule S6). If the reason is
/// null, the batch has now been written and the pause is over.
/// </summary>
internal sealed record LogPaused(string? Reason) : ReplicaEvent;

/// <summary>
/// The logs of the other members were searched for copies of entries that are damaged in this log (rule L11).
/// </summary>
/// <param name="First">The index of the first entry that was asked for.</param>
/// <param name="Last">The index of the last entry that was asked for.</param>
/// <param name="Copies">The entries that were found.</param>
/// <param name="HighestBase">The highest base index among the searched logs. That member's state contains all entries
/// up to it.</param>
/// <param name="AllResponded">True if no member is left that could have further copies.</param>
/// <param name="Damage">The error that the read of this log has met.</param>
internal sealed record EntriesFetched(
    long First,
    long Last,
    IReadOnlyList<Entry> Copies,
    long HighestBase,
    bool AllResponded,
    CorruptionException Damage
) : ReplicaEvent;

/// <summary>
/// The applier cannot apply its next batch, and waits for disk space (rule S6) or for lost data (rule S9). If the
/// reason is null, the pause is over.
/// </summary>
internal sealed record ApplyPaused(string? Reason, bool LacksData = false) : ReplicaEvent;

/// <summary>
/// The applier has finished an <see cref="ApplyWork"/>. Batches finish in the order in which they were handed out.
/// </summary>
internal sealed record BatchApplied(AppliedBatch Batch) : ReplicaEvent;

/// <summary>
/// A checkpoint of the state at <paramref name="Index"/> is durable. The one at <paramref name="PreviousIndex"/> is
/// still usable, unless that is 0, and nothing older is needed (rule L9).
/// </summary>
internal sealed record CheckpointTaken(long Index, long PreviousIndex) : ReplicaEvent
{
    /// <summary>The free space of the disk after that checkpoint, or long.MaxValue if it is not known.</summary>
    public long FreeBytes { get; init; } = long.MaxValue;
}

/// <summary>
/// A snapshot has been downloaded and verified, and is durable beside the present state (rule S4). The replica owns it
/// now. It returns the snapshot in <see cref="ReplicaEffects.Discarded"/>, or in <see cref="ReplicaEffects.Install"/>
/// once the log has flushed its record of it.
/// </summary>
internal sealed record SnapshotCollected(SnapshotManifest Manifest, IStateInstallation Installation) : ReplicaEvent;

/// <summary>
/// The applier has switched to the state of an <see cref="InstallWork"/>. This event comes after those of the batches
/// that were handed out before.
/// </summary>
internal sealed record SnapshotInstalled(OpenedState Opened, SessionResponses Responses) : ReplicaEvent;

/// <summary>
/// Another member needs a snapshot that reaches this index, and this replica's state ends before it. A member whose
/// state is wrong needs one that is ahead of its own, which no member of an idle cluster has. So a leader appends an
/// empty entry (rule S5).
/// </summary>
internal sealed record LaterStateNeeded(long Index) : ReplicaEvent;

/// <summary>
/// A snapshot of the state is wanted, to send it or to store it. <paramref name="Done"/> is called once and must be
/// quick. It gets null if there is nothing to capture, or the replica cannot give its state away.
/// </summary>
internal sealed record CaptureRequested(Action<CapturedSnapshot?> Done) : ReplicaEvent;

/// <summary>
/// The applier has captured its state between two batches, for a <see cref="CaptureRequested"/>. The state is null if
/// nothing is applied yet.
/// </summary>
internal sealed record StateCaptured(IStateSnapshot? State, Action<CapturedSnapshot?> Done) : ReplicaEvent;

/// <summary>
/// A part that this replica depends on has failed, such as the applier, a thread or a watchdog. The replica stops
/// (decision 0030).
/// </summary>
internal sealed record HostFailed(Exception Error) : ReplicaEvent;

/// <summary>
/// A caller on this member wants a write applied. It is completed exactly once, in
/// <see cref="ReplicaEffects.Proposals"/>.
/// </summary>
internal sealed record ProposalRequested(ProposalRequest Request) : CallerEvent;

/// <summary>
/// The caller of a write has stopped waiting. It is completed at once with what is known (rule P3), but the write may
/// still be applied (rule P1).
/// </summary>
/// <remarks>
/// A caller creates this event before it knows which request its write will join. Until <see cref="Name"/> is called,
/// the event changes nothing.
/// </remarks>
internal sealed record ProposalAbandoned : CallerEvent
{
    private volatile ProposalRequest? request;

    public ProposalAbandoned(ProposalRequest? request = null, int part = 0) => Name(request, part);

    public ProposalRequest? Request => request;

    /// <summary>
    /// The position of the caller's write among those that share the request. Read it after <see cref="Request"/>,
    /// whose volatile write publishes it.
    /// </summary>
    public int Part { get; private set; }

    public void Name(ProposalRequest? joined, int part)
    {
        Part = part;
        request = joined;
    }
}

/// <summary>
/// A caller on this member wants to make a linearizable read. It is completed exactly once, in
/// <see cref="ReplicaEffects.Reads"/>.
/// </summary>
internal sealed record ReadRequested(ReadRequest Request) : CallerEvent;

/// <summary>The caller of a linearizable read has stopped waiting.</summary>
internal sealed record ReadAbandoned(ReadRequest Request) : CallerEvent;

/// <summary>
/// A caller wants this leader to transfer its leadership. It is completed exactly once, in
/// <see cref="ReplicaEffects.Transfers"/>.
/// </summary>
internal sealed record TransferRequested(TransferRequest Request) : CallerEvent;

/// <summary>
/// This leader should transfer its leadership to the target. No caller waits for the result, and if the transfer fails,
/// this member goes on leading.
/// </summary>
internal sealed record HandOver(MemberId Target) : CallerEvent;

/// <summary>
/// A caller wants to change the members. It is completed exactly once, in <see cref="ReplicaEffects.Changes"/>.
/// </summary>
internal sealed record MembershipRequested(MembershipRequest Request) : CallerEvent;

/// <summary>
/// Asks this member to append a configuration, for example to record a standby's data directory or a member's client
/// URLs. It is ignored unless this member leads and no other change is under way. There is no response, so the
/// requester asks again while it still needs the change.
/// </summary>
/// <param name="Basis">The configuration from which the new one was made. If another one is in force by now, the
/// request is ignored, because it would undo what has changed since.</param>
/// <param name="Configuration">The configuration to append.</param>
internal sealed record ConfigurationRequested(ConfigurationAt Basis, Configuration Configuration) : CallerEvent;

/// <summary>
/// The member is about to close. New calls are refused with <c>Stopped</c>, and those under way go on.
/// </summary>
internal sealed record IntakeStopped : ReplicaEvent
{
    public static readonly IntakeStopped Instance = new();
}

/// <summary>
/// The member closes now. Each caller that still waits gets <c>Stopped</c>, and what is known of its write (rule P3).
/// </summary>
internal sealed record Closing : ReplicaEvent
{
    public static readonly Closing Instance = new();
}

/// <summary>The kinds of connection to a peer that the replica tells apart (rule N2).</summary>
internal enum PeerChannel : byte
{
    /// <summary>The connection for votes, heartbeats and appends.</summary>
    Control = 1,

    /// <summary>The connection for proposals and their receipts.</summary>
    Forward = 2,
}

/// <summary>A caller's request to transfer leadership.</summary>
/// <param name="Target">The voter that should lead, or None to let the leader choose the best one.</param>
/// <param name="Deadline">The time at which the caller stops waiting, in ns.</param>
/// <param name="Caller">The driver's object for the caller, which comes back with the completion.</param>
internal sealed record TransferRequest(MemberId Target, long Deadline, object? Caller);
