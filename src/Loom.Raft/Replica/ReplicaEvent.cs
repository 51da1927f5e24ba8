using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Snapshots;

namespace Loom.Raft.Replica;

/// <summary>
/// What can happen to a <see cref="ReplicaCore"/>. A driver (the loop thread of the host, or the simulator's heap)
/// collects events and hands them over in batches: one Step over many events makes one proposal batch, one read round
/// and one set of effects of them.
/// </summary>
internal abstract record ReplicaEvent;

/// <summary>What a caller on this member asks for. It is taken and gets a result even after this replica failed.</summary>
internal abstract record CallerEvent : ReplicaEvent;

/// <summary>
/// The time of <see cref="ReplicaEffects.NextWake"/> has come, or the loop woke for another reason (T1: the clock is
/// Step's argument).
/// </summary>
internal sealed record Awake : ReplicaEvent
{
    public static readonly Awake Instance = new();
}

/// <summary>A consensus message arrived on a peer's control channel.</summary>
internal sealed record PeerMessage(Message Message) : ReplicaEvent;

/// <summary>A message arrived on a peer's forward channel.</summary>
internal sealed record PeerForward(ForwardMessage Message) : ReplicaEvent;

/// <summary>A chunk of a large frame arrived: the peer lives (P5).</summary>
internal sealed record PeerHeard(MemberId Peer) : ReplicaEvent;

/// <summary>Another failure detector suspects the peer (E2). The simulator brings wrong ones in this way.</summary>
internal sealed record PeerSilent(MemberId Peer) : ReplicaEvent;

/// <summary>A channel to a peer came up (both directions are usable).</summary>
internal sealed record PeerConnected(MemberId Peer, PeerChannel Channel) : ReplicaEvent;

/// <summary>A channel to a peer went down: what was in flight on it may or may not have arrived.</summary>
internal sealed record PeerDisconnected(MemberId Peer, PeerChannel Channel) : ReplicaEvent;

/// <summary>
/// The log batch with this sequence was written and flushed, or the disk failed (L1: then the member's life ends).
/// </summary>
internal sealed record LogBatchCompleted(long Sequence, Exception? Error) : ReplicaEvent;

/// <summary>
/// The disk is full: the batch that is out waits, unwritten, and so does everything behind it (S6). Null: it was
/// written, the log goes on.
/// </summary>
internal sealed record LogPaused(string? Reason) : ReplicaEvent;

/// <summary>The logs of the members were searched for entries that this log cannot read (L11).</summary>
/// <param name="First">The first entry that was asked for.</param>
/// <param name="Last">The last one.</param>
/// <param name="Copies">Those that were found.</param>
/// <param name="HighestBase">Of the logs that were searched. A state holds the entries up to it.</param>
/// <param name="AllResponded">No member is left that may have more.</param>
/// <param name="Damage">What the read has met.</param>
internal sealed record EntriesFetched(
    long First,
    long Last,
    IReadOnlyList<Entry> Copies,
    long HighestBase,
    bool AllResponded,
    CorruptionException Damage
) : ReplicaEvent;

/// <summary>What was handed out cannot be applied, and waits: for space (S6), or for data (S9). Null: it goes on.</summary>
internal sealed record ApplyPaused(string? Reason, bool LacksData = false) : ReplicaEvent;

/// <summary>
/// The applier finished an <see cref="ApplyWork"/>; works complete in the order in which they were handed out.
/// </summary>
internal sealed record BatchApplied(AppliedBatch Batch) : ReplicaEvent;

/// <summary>
/// A checkpoint of the state at <paramref name="Index"/> is durable; the one at <paramref name="PreviousIndex"/> (0:
/// none) is still usable, and nothing older is needed (L9).
/// </summary>
internal sealed record CheckpointTaken(long Index, long PreviousIndex) : ReplicaEvent;

/// <summary>
/// A snapshot is here, whole, verified and durable beside the present state (S4). It is the replica's: it comes back in
/// <see cref="ReplicaEffects.Discarded"/>, or in
/// <see cref="ReplicaEffects.Install"/> once its place in the log is flushed.
/// </summary>
internal sealed record SnapshotCollected(SnapshotManifest Manifest, IStateInstallation Installation) : ReplicaEvent;

/// <summary>
/// The applier switched to the state of an <see cref="InstallWork"/>; comes after the works handed out before it.
/// </summary>
internal sealed record SnapshotInstalled(OpenedState Opened, SessionResponses Responses) : ReplicaEvent;

/// <summary>
/// Another member needs a state from this index on, and this one's ends below it. A member whose state is wrong (S5)
/// needs one that reaches further than its own, which no member of an idle cluster has: the leader then makes an entry.
/// </summary>
internal sealed record LaterStateNeeded(long Index) : ReplicaEvent;

/// <summary>
/// Someone wants the state, to send it or to keep it. Completed once by <paramref name="Done"/>, which must be quick:
/// null when there is nothing to capture, or no replica any more.
/// </summary>
internal sealed record CaptureRequested(Action<CapturedSnapshot?> Done) : ReplicaEvent;

/// <summary>The applier has captured the state between two works; null: nothing is applied yet.</summary>
internal sealed record StateCaptured(IStateSnapshot? State, Action<CapturedSnapshot?> Done) : ReplicaEvent;

/// <summary>Something that this replica cannot live without has failed: the applier (decision 0030), a thread, a watchdog.</summary>
internal sealed record HostFailed(Exception Error) : ReplicaEvent;

/// <summary>
/// A caller on this member proposes. Completed exactly once in <see cref="ReplicaEffects.Proposals"/>.
/// </summary>
internal sealed record ProposalRequested(ProposalRequest Request) : CallerEvent;

/// <summary>
/// The caller no longer waits: completes it now with what is known (P3); the write itself goes on (P1).
/// </summary>
/// <remarks>A caller makes it before it knows which request it will join. Until then it changes nothing.</remarks>
internal sealed record ProposalAbandoned : CallerEvent
{
    private volatile ProposalRequest? request;

    public ProposalAbandoned(ProposalRequest? request = null, int part = 0) => Name(request, part);

    public ProposalRequest? Request => request;

    /// <summary>Read it after <see cref="Request"/>.</summary>
    public int Part { get; private set; }

    public void Name(ProposalRequest? joined, int part)
    {
        Part = part;
        request = joined;
    }
}

/// <summary>
/// A caller on this member wants a linearizable barrier. Completed exactly once in <see cref="ReplicaEffects.Reads"/>.
/// </summary>
internal sealed record ReadRequested(ReadRequest Request) : CallerEvent;

/// <summary>The reader no longer waits.</summary>
internal sealed record ReadAbandoned(ReadRequest Request) : CallerEvent;

/// <summary>Hand leadership over. Completed exactly once in <see cref="ReplicaEffects.Transfers"/>.</summary>
internal sealed record TransferRequested(TransferRequest Request) : CallerEvent;

/// <summary>
/// Another member should lead. No caller waits for it; where it fails, this member goes on leading.
/// </summary>
internal sealed record HandOver(MemberId Target) : CallerEvent;

/// <summary>Change the members. Completed exactly once in <see cref="ReplicaEffects.Changes"/>.</summary>
internal sealed record MembershipRequested(MembershipRequest Request) : CallerEvent;

/// <summary>
/// Append a configuration (pins a standby's incarnation, tells client URLs), if this member leads and no other change
/// is pending. The requester gets no response. It asks again while it still needs the change.
/// </summary>
/// <param name="Basis">The configuration that it was made from. With another one in force it would undo what was
/// changed since.</param>
/// <param name="Configuration">What to append.</param>
internal sealed record ConfigurationRequested(ConfigurationAt Basis, Configuration Configuration) : CallerEvent;

/// <summary>The member is closing: new calls are refused with Stopped, running ones go on.</summary>
internal sealed record IntakeStopped : ReplicaEvent
{
    public static readonly IntakeStopped Instance = new();
}

/// <summary>
/// The member closes now: every caller still waiting is completed with Stopped and what is known of its write (P3).
/// </summary>
internal sealed record Closing : ReplicaEvent
{
    public static readonly Closing Instance = new();
}

/// <summary>The connections to a peer that the replica distinguishes (N2).</summary>
internal enum PeerChannel : byte
{
    Control = 1,
    Forward = 2,
}

/// <summary>A wish to hand leadership over.</summary>
/// <param name="Target">The voter to lead, or None for the best one.</param>
/// <param name="Deadline">Absolute, ns.</param>
/// <param name="Caller">The driver's own; comes back with the completion.</param>
internal sealed record TransferRequest(MemberId Target, long Deadline, object? Caller);
