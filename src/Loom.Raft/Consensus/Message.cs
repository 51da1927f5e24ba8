namespace Loom.Raft.Consensus;

/// <summary>Kinds of consensus messages. Values are on the wire: never renumber.</summary>
internal enum MessageKind : byte
{
    PreVote = 1,
    PreVoteResponse = 2,
    Vote = 3,
    VoteResponse = 4,
    Append = 5,

    /// <summary>To the leader. To another member it is a <see cref="MatchReport"/>.</summary>
    AppendResponse = 6,
    Heartbeat = 7,
    HeartbeatResponse = 8,
    TimeoutNow = 9,
    ReadIndex = 10,
    ReadIndexResponse = 11,

    /// <summary>
    /// S4: the entries that the receiver needs have left the leader's log; it must get a snapshot at
    /// <see cref="Message.Index"/> or above. Its response, once its log stands there, is an AppendResponse.
    /// </summary>
    SnapshotNeeded = 12,

    /// <summary>
    /// S5, none of consensus: the sender's rolling hash of its state at an index. Compared by Replica/StateExchange;
    /// the core never sees it.
    /// </summary>
    StateReport = 13,

    /// <summary>G2: asks the leader for a read lease, or renews it. It is also a <see cref="Receipt"/>.</summary>
    ReadLease = 14,

    /// <summary>G2: grants a read lease. With Reject it recalls the lease (G5).</summary>
    ReadLeaseResponse = 15,

    /// <summary>G3: the sender's reads wait for the entries up to Index. With Reject it releases its lease (G5).</summary>
    Receipt = 16,
}

/// <summary>
/// One consensus message. Like etcd-io/raft's, one flat shape serves all kinds; the comment of a field says who uses
/// it.
/// Durability of what it claims is the sender's task: messages in <see cref="Output.AfterFlush"/> leave only after the
/// flush (L8).
/// </summary>
internal sealed record Message
{
    public required MessageKind Kind { get; init; }
    public required MemberId From { get; init; }
    public required MemberId To { get; init; }

    /// <summary>Sender's term (of a PreVote: the term it would campaign in).</summary>
    public required long Term { get; init; }

    /// <summary>
    /// Append: index before the first entry. Heartbeat: the receiver's match, as far as the leader knows it. Vote,
    /// PreVote, VoteResponse: the sender's last index. AppendResponse: match, or the rejected index. ReadIndexResponse: the read
    /// index. SnapshotNeeded: the least index that helps. ReadLease, Receipt: what the sender has received.
    /// ReadLeaseResponse: what may commit without the holder.
    /// </summary>
    public long Index { get; init; }

    /// <summary>
    /// Append, Heartbeat, SnapshotNeeded: term at <see cref="Index"/>. Vote, PreVote, VoteResponse: the sender's last term.
    /// AppendResponse with Reject: the follower's term at <see cref="RejectHint"/>.
    /// </summary>
    public long LogTerm { get; init; }

    /// <summary>Append only; never null, consecutive from Index + 1.</summary>
    public IReadOnlyList<Entry> Entries { get; init; } = [];

    /// <summary>
    /// Append, Heartbeat, SnapshotNeeded: leader's commit index; the receiver takes it only as far as its log was
    /// verified against this leader in this term.
    /// </summary>
    public long Commit { get; init; }

    /// <summary>
    /// Responses: refused. HeartbeatResponse: the sender's data cannot be served (<see cref="CoreInputs.LacksState"/>).
    /// </summary>
    public bool Reject { get; init; }

    /// <summary>
    /// AppendResponse with Reject: where the leader should probe next (fast conflict back-up, thesis 5.3). Append,
    /// Heartbeat: up to where the leader's own log is flushed (E1). ReadLeaseResponse: how long the lease lasts, ns.
    /// </summary>
    public long RejectHint { get; init; }

    /// <summary>
    /// Heartbeat and its response, Append and its response: number of the leader's confirmation round (ReadIndex,
    /// check-quorum, cluster time). A Heartbeat with round 0 is a commit notice and gets no response (decision 0004).
    /// </summary>
    public long Round { get; init; }

    /// <summary>
    /// ReadIndex and its response: the asking replica's counter; with its incarnation it names the request (R1).
    /// StateReport: upper half of the hash.
    /// PreVote of a leader that has stepped down: how long it has heard no quorum, ns. Only the event of the failover uses it.
    /// Append: the members that count its entries (<see cref="Counters"/>).
    /// Heartbeat: the members that the leader cannot count on (<see cref="MissingMembers"/>).
    /// HeartbeatResponse: the members that the sender hears (<see cref="CoreInputs.Hears"/>).
    /// ReadLease, its response, Receipt: the time of the holder's clock at its request.
    /// </summary>
    public ulong Context { get; init; }

    /// <summary>
    /// ReadIndex, ReadLease, their responses, Receipt: incarnation of the asking process (R1, G2). StateReport: lower
    /// half of the hash.
    /// </summary>
    public ulong Incarnation { get; init; }

    /// <summary>Vote: the leader has ordered this campaign (TimeoutNow), so no promise binds the voter (G5).</summary>
    public bool Transfer { get; init; }

    /// <summary>Heartbeat: the leader asks for a promise of so many ns (G1). Its response: the sender has promised them.</summary>
    public long Promise { get; init; }

    /// <summary>Only in a periodic heartbeat and its response. The failure detector learns from their spacing.</summary>
    public Beat? Beat { get; init; }
}

/// <summary>What a leader and a member tell each other about the next failover (E3).</summary>
/// <param name="Predecessors">From the leader: the voters that campaign before the receiver, as bits by position.</param>
/// <param name="Silence">
/// In ns. From the member: the silence after which it would suspect the leader. From the leader: its
/// <see cref="Suspicions.FalseSilence"/>.
/// </param>
/// <param name="RoundTrip">From the member: its <see cref="QuorumRoundTrip"/>, ns.</param>
internal sealed record Beat(ulong Predecessors, long Silence, long RoundTrip);
