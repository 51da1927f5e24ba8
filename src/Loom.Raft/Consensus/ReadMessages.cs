namespace Loom.Raft.Consensus;

/// <summary>
/// A message about the reads of one process of a member. It is void for any later process of that member.
/// </summary>
internal abstract record ReadMessage(MemberId From, MemberId To, long Term) : Message(From, To, Term)
{
    /// <summary>
    /// The random number of the reading process (<see cref="RaftCoreOptions.Incarnation"/>). Request ids and clocks
    /// start again after a restart, so without it an old response could be taken for the answer to a new request.
    /// </summary>
    public ulong Incarnation { get; init; }
}

/// <summary>
/// A member asks the leader how far it must have applied the log to serve a linearizable read (rule R1).
/// </summary>
internal sealed record ReadIndexRequest(MemberId From, MemberId To, long Term) : ReadMessage(From, To, Term)
{
    /// <summary>A number that the asking process uses once. The response repeats it.</summary>
    public ulong RequestId { get; init; }
}

/// <summary>Answers a <see cref="ReadIndexRequest"/>.</summary>
internal sealed record ReadIndexResponse(MemberId From, MemberId To, long Term) : ReadMessage(From, To, Term)
{
    /// <summary>The id of the request.</summary>
    public ulong RequestId { get; init; }

    /// <summary>
    /// A committed index that covers every write acknowledged before the request. It is
    /// <see cref="ReadResponse.Refused"/> if the sender cannot vouch for one, and the member then asks again.
    /// </summary>
    public long ReadIndex { get; init; }
}

/// <summary>
/// A member asks the leader for a read lease, or renews its lease (rule G2). While it holds one, it serves linearizable
/// reads without asking the leader.
/// </summary>
internal sealed record ReadLeaseRequest(MemberId From, MemberId To, long Term) : ReadMessage(From, To, Term)
{
    /// <summary>
    /// The time of the request by the sender's monotonic clock, in nanoseconds. The lease counts from then.
    /// </summary>
    public long AskedAt { get; init; }

    /// <inheritdoc cref="ReadLeaseReceipt.Received"/>
    public long Received { get; init; }
}

/// <summary>
/// The leader grants a <see cref="ReadLeaseRequest"/>. It does not answer a request that it does not grant.
/// </summary>
internal sealed record ReadLeaseGrant(MemberId From, MemberId To, long Term) : ReadMessage(From, To, Term)
{
    /// <summary>
    /// The <see cref="ReadLeaseRequest.AskedAt"/> of the request. So a grant that arrives late is only shorter.
    /// </summary>
    public long AskedAt { get; init; }

    /// <summary>How long the lease lasts from <see cref="AskedAt"/>, in nanoseconds.</summary>
    public long Duration { get; init; }

    /// <summary>
    /// The leader may commit up to this index without waiting for the holder. So each read under the lease must wait
    /// until the holder has applied at least this index (rule G4).
    /// </summary>
    public long MinReadIndex { get; init; }
}

/// <summary>
/// The holder of a read lease has received entries, and makes its reads wait for them. The leader commits an entry
/// only when each holder has said so (rule G3).
/// </summary>
internal sealed record ReadLeaseReceipt(MemberId From, MemberId To, long Term) : ReadMessage(From, To, Term)
{
    /// <summary>The index up to which the sender's log equals the leader's, whether it is flushed or not.</summary>
    public long Received { get; init; }
}

/// <summary>
/// The leader asks a holder to give its read lease up, for example before a transfer of leadership (rule G5).
/// </summary>
internal sealed record ReadLeaseRecall(MemberId From, MemberId To, long Term) : ReadMessage(From, To, Term);

/// <summary>The holder has stopped using its read lease, so commits need not wait for it any more (rule G5).</summary>
internal sealed record ReadLeaseRelease(MemberId From, MemberId To, long Term) : ReadMessage(From, To, Term)
{
    /// <summary>
    /// The <see cref="ReadLeaseRequest.AskedAt"/> of the holder's newest request. A release that was delayed must not
    /// end a lease that the holder has asked for since.
    /// </summary>
    public long AskedAt { get; init; }
}
