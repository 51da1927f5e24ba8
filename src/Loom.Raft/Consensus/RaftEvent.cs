using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>
/// Something that has happened to a <see cref="RaftCore"/>. No event carries the time, because each step gets it as an
/// argument (rule T1).
/// </summary>
internal abstract record RaftEvent;

/// <summary>
/// Asks the core to check its timers, because <see cref="Output.NextDeadline"/> has come or the loop has woken for
/// another reason.
/// </summary>
internal sealed record Wake : RaftEvent
{
    public static readonly Wake Instance = new();
}

/// <summary>A message arrived from a peer whose handshake was accepted.</summary>
internal sealed record MessageReceived(Message Message) : RaftEvent;

/// <summary>
/// A chunk of a large message has arrived from a peer. So the peer is alive, although no whole message is here yet
/// (rule P5).
/// </summary>
internal sealed record Heard(MemberId Peer) : RaftEvent;

/// <summary>The log has finished a flush, so <see cref="IRaftLog.DurableIndex"/> may have moved.</summary>
internal sealed record LogFlushed : RaftEvent
{
    public static readonly LogFlushed Instance = new();
}

/// <summary>
/// This replica has applied the log up to an index, which gives a leader room for more proposals (rule P5).
/// </summary>
internal sealed record Applied(long Index) : RaftEvent;

/// <summary>
/// Asks the core to append these proposals, if this member leads. <see cref="Output.Proposals"/> gets one
/// <see cref="ProposalResponse"/> for each.
/// </summary>
internal sealed record Propose(IReadOnlyList<ProposalItem> Items) : RaftEvent
{
    /// <summary>
    /// The other members that have forwarded some of these proposals, and wait for their commit (rule E9).
    /// </summary>
    public IReadOnlyList<MemberId> Senders { get; init; } = [];
}

/// <summary>
/// The kind and the body of one proposed entry. The response to it repeats the <paramref name="Tag"/>.
/// </summary>
internal readonly record struct ProposalItem(ulong Tag, EntryKind Kind, ReadOnlyMemory<byte> Body);

/// <summary>
/// Asks for the index that a linearizable read must wait for, in any role (rule R1). The response comes with the same
/// id in <see cref="Output.Reads"/>, in this step or a later one.
/// </summary>
internal sealed record ReadIndexRequested(ulong RequestId) : RaftEvent;

/// <summary>Tells the core whether this member wants a read lease from now on, in any role (rule G2).</summary>
internal sealed record ReadLeaseWanted(bool IsWanted) : RaftEvent;

/// <summary>Asks the leader to transfer its leadership to a voter (rule E6). Any other member ignores it.</summary>
internal sealed record TransferLeadership(MemberId Target) : RaftEvent;

/// <summary>
/// Asks the leader to change the configuration (rule E4). <see cref="Output.ConfigurationAccepted"/> is false unless
/// this member leads, has committed an entry of its own term, and has no other change under way.
/// </summary>
/// <remarks>
/// A change of the voters goes through a joint configuration. The leader leaves that by itself, or transfers leadership
/// to a voter that does.
/// </remarks>
internal sealed record ProposeConfiguration(Configuration Configuration) : RaftEvent;

/// <summary>
/// A complete snapshot has arrived, and is to replace the log up to its index (rule S3).
/// <see cref="Output.SnapshotAccepted"/> is false if the log already starts there or later, or if this member leads and
/// has not committed that far.
/// </summary>
/// <param name="Index">The index of the snapshot's last entry.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="Configuration">The configuration in force at that entry (rule E4).</param>
/// <param name="ClusterTime">The cluster time in that entry (rule T5).</param>
/// <param name="SourceTerm">The term in which its source captured the snapshot. All its entries were committed in this
/// term or an earlier one.</param>
internal sealed record InstallSnapshot(
    long Index,
    long Term,
    ConfigurationAt Configuration,
    long ClusterTime,
    long SourceTerm
) : RaftEvent;

/// <summary>
/// Asks the leader to step down, because its links hold up its commits (rule E8). It refuses if it has done so too often.
/// </summary>
internal sealed record ResignForLinks : RaftEvent
{
    public static readonly ResignForLinks Instance = new();
}

/// <summary>Asks the leader to append an empty entry. Any other member ignores it.</summary>
internal sealed record AppendNoOp : RaftEvent
{
    public static readonly AppendNoOp Instance = new();
}

/// <summary>
/// Asks the core to drop the entries up to an index, which are applied and contained in a durable checkpoint (rule L9).
/// </summary>
internal sealed record TruncateLog(long Index) : RaftEvent;

/// <summary>
/// The failure detector suspects that a peer is dead, until that peer's next message (rule E2). It may be wrong, and no
/// safety rests on it.
/// </summary>
/// <param name="Peer">The suspected peer.</param>
/// <param name="IsDisconnected">True if the peer's connection has ended, and false if the peer is only silent.</param>
internal sealed record PeerSuspected(MemberId Peer, bool IsDisconnected = false) : RaftEvent;
