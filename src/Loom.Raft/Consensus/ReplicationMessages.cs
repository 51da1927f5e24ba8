namespace Loom.Raft.Consensus;

/// <summary>
/// The leader asks a member to add entries to its log. The member does so only if it has the entry before them, which
/// proves that the two logs are equal up to there. Without entries, the request only tests that.
/// </summary>
internal sealed record AppendRequest(MemberId From, MemberId To, long Term) : Message(From, To, Term)
{
    /// <summary>The index of the entry just before <see cref="Entries"/>.</summary>
    public long PreviousIndex { get; init; }

    /// <summary>The term of the entry at <see cref="PreviousIndex"/> in the leader's log.</summary>
    public long PreviousTerm { get; init; }

    /// <summary>The entries, with consecutive indexes from <see cref="PreviousIndex"/> + 1.</summary>
    public IReadOnlyList<Entry> Entries { get; init; } = [];

    /// <summary>
    /// The leader's commit index. The receiver adopts it only as far as its log is known to equal the leader's.
    /// </summary>
    public long Commit { get; init; }

    /// <summary>The index up to which the leader's own log is flushed (<see cref="Follower.LeaderHolds"/>).</summary>
    public long LeaderFlushed { get; init; }

    /// <summary>
    /// The number of the leader's newest round of heartbeats (<see cref="ConfirmationRounds"/>). The response repeats
    /// it.
    /// </summary>
    public long Round { get; init; }

    /// <summary>
    /// The distant followers that detect the commit of these entries by counting the voters' flushes themselves
    /// (<see cref="Counters"/>), with one bit for each position in the configuration. A voter reports its flush to each
    /// of them, as it does to the leader.
    /// </summary>
    public ulong CounterBits { get; init; }
}

/// <summary>
/// A member says how far its log is flushed and equal to that of this term's leader. A quorum of these commits an
/// entry. It goes to the leader, and also to each member that counts for itself (<see cref="MatchReport"/>).
/// </summary>
internal sealed record AppendAccepted(MemberId From, MemberId To, long Term) : Message(From, To, Term)
{
    /// <summary>The index up to which the sender's log is flushed and equal to the leader's.</summary>
    public long Match { get; init; }

    /// <summary>
    /// The number of the round of heartbeats that the accepted <see cref="AppendRequest"/> named, or 0 if this message
    /// answers none.
    /// </summary>
    public long Round { get; init; }
}

/// <summary>
/// A member refuses an <see cref="AppendRequest"/>, because it lacks the entry before the new ones, or knows a later
/// term. The hint lets the leader skip a whole run of different entries with one retry (Ongaro's thesis, 5.3).
/// </summary>
internal sealed record AppendRefused(MemberId From, MemberId To, long Term) : Message(From, To, Term)
{
    /// <summary>
    /// The <see cref="AppendRequest.PreviousIndex"/> of the request. By it the leader detects a late refusal.
    /// </summary>
    public long PreviousIndex { get; init; }

    /// <summary>The highest index at which the sender's log and the leader's can still be equal.</summary>
    public long HintIndex { get; init; }

    /// <summary>The term of the entry at <see cref="HintIndex"/> in the sender's log.</summary>
    public long HintTerm { get; init; }

    /// <summary>The number of the round of heartbeats that the refused request named.</summary>
    public long Round { get; init; }
}

/// <summary>The leader tells a member that it is alive, and how far the log is committed.</summary>
internal sealed record Heartbeat(MemberId From, MemberId To, long Term) : Message(From, To, Term)
{
    /// <summary>
    /// The last index that the receiver has accepted from this leader, or 0 if the leader cannot name one. A receiver
    /// that has restarted learns from it how much of its log it may commit.
    /// </summary>
    public long Match { get; init; }

    /// <summary>The term of the entry at <see cref="Match"/>.</summary>
    public long MatchTerm { get; init; }

    /// <inheritdoc cref="AppendRequest.Commit"/>
    public long Commit { get; init; }

    /// <inheritdoc cref="AppendRequest.LeaderFlushed"/>
    public long LeaderFlushed { get; init; }

    /// <summary>
    /// The number of the round of heartbeats that this one belongs to, by which the leader confirms that it still leads
    /// (<see cref="ConfirmationRounds"/>). With 0 it belongs to none and gets no response: such a heartbeat only
    /// announces a commit.
    /// </summary>
    public long Round { get; init; }

    /// <summary>
    /// The members that the leader cannot count on (<see cref="MissingMembers"/>), with one bit for each position in
    /// the configuration that is in force at <see cref="Match"/>.
    /// </summary>
    public ulong MissingBits { get; init; }

    /// <summary>
    /// The nanoseconds for which the receiver is asked to elect no other leader, or 0. Read leases rest on such
    /// promises (rule G1).
    /// </summary>
    public long PromiseDuration { get; init; }

    /// <summary>
    /// What the receiver needs to prepare for the leader's death. It is set only in a periodic heartbeat, and the
    /// failure detector learns the quality of a link from the spacing of those.
    /// </summary>
    public FailoverPlan? Plan { get; init; }
}

/// <summary>
/// A member's response to a <see cref="Heartbeat"/>. It confirms that the member knew no later term when that heartbeat
/// arrived.
/// </summary>
internal sealed record HeartbeatResponse(MemberId From, MemberId To, long Term) : Message(From, To, Term)
{
    /// <summary>
    /// The <see cref="Round"/> of a response to a chunk of a large message, behind which the heartbeats are waiting
    /// (rule P5). It shows that the sender is alive, and confirms nothing.
    /// </summary>
    public const long ToChunk = -1;

    /// <summary>
    /// The number of the round of heartbeats that this message responds to, or <see cref="ToChunk"/>. It is 0 if the
    /// heartbeat was of an earlier term, and so confirms nothing.
    /// </summary>
    public long Round { get; init; }

    /// <summary>True if the sender cannot serve its data (<see cref="CoreInputs.LacksState"/>).</summary>
    public bool LacksState { get; init; }

    /// <summary>The members to which the sender has a connection (<see cref="CoreInputs.Hears"/>).</summary>
    public ulong ConnectedBits { get; init; }

    /// <summary>The nanoseconds for which the sender has promised to elect no other leader, or 0 (rule G1).</summary>
    public long PromiseDuration { get; init; }

    /// <summary>
    /// How soon the sender would notice the leader's death and reach a quorum. It is set only in the response to a
    /// periodic heartbeat.
    /// </summary>
    public FailoverReport? Report { get; init; }
}

/// <summary>
/// The leader no longer has the entries that the receiver lacks, so the receiver must fetch a snapshot (rule S4). It
/// answers with <see cref="AppendAccepted"/> once it has installed one.
/// </summary>
internal sealed record SnapshotNeeded(MemberId From, MemberId To, long Term) : Message(From, To, Term)
{
    /// <summary>The snapshot must reach at least this index, because the leader's log continues from there.</summary>
    public long MinIndex { get; init; }

    /// <summary>The term of the entry at <see cref="MinIndex"/>.</summary>
    public long MinIndexTerm { get; init; }

    /// <inheritdoc cref="AppendRequest.Commit"/>
    public long Commit { get; init; }
}

/// <summary>
/// A member tells the others a hash of all that it has applied, so that a replica whose state differs finds that out
/// (rule S5). It only shares the channel of the consensus: Replica/StateExchange handles it, and the core never sees
/// it.
/// </summary>
internal sealed record StateReport(MemberId From, MemberId To, long Term) : Message(From, To, Term)
{
    /// <summary>The index of the last entry that the hash covers.</summary>
    public long Index { get; init; }

    public UInt128 Hash { get; init; }

    /// <summary>The version of Loom that the sender runs. It only serves to explain a difference.</summary>
    public string Version { get; init; } = "";
}
