namespace Loom.Raft.Consensus;

/// <summary>A request of a member that wants to lead. It describes the end of that member's log.</summary>
internal abstract record CampaignRequest(MemberId From, MemberId To, long Term) : Message(From, To, Term)
{
    /// <summary>
    /// The index of the last entry in the sender's log. A voter whose log is more up to date refuses.
    /// </summary>
    public long LastIndex { get; init; }

    /// <summary>The term of the entry at <see cref="LastIndex"/>.</summary>
    public long LastTerm { get; init; }
}

/// <summary>
/// Asks a voter whether it would vote for the sender in the next term. The question changes no term, so a member that
/// is merely cut off cannot depose a healthy leader with it (rule E2).
/// </summary>
internal sealed record PreVoteRequest(MemberId From, MemberId To, long Term) : CampaignRequest(From, To, Term)
{
    /// <summary>
    /// If the sender is a leader that has stepped down, the nanoseconds for which it has heard no quorum. Otherwise 0.
    /// The next leader only uses it to report how long writes were paused.
    /// </summary>
    public long StalledFor { get; init; }
}

/// <summary>Answers a <see cref="PreVoteRequest"/>. A grant binds the voter to nothing, so it needs no flush.</summary>
internal sealed record PreVoteResponse(MemberId From, MemberId To, long Term) : Message(From, To, Term)
{
    public bool IsGranted { get; init; }
}

/// <summary>Asks a voter for its one vote of this term. The sender has flushed its own vote before (rule L8).</summary>
internal sealed record VoteRequest(MemberId From, MemberId To, long Term) : CampaignRequest(From, To, Term)
{
    /// <summary>
    /// True if the leader has ordered this campaign with <see cref="TimeoutNow"/>. It has ended its read leases before,
    /// so a voter may vote although it has promised that leader not to (rule G5).
    /// </summary>
    public bool IsTransfer { get; init; }
}

/// <summary>
/// Answers a <see cref="VoteRequest"/>. A grant leaves only after the voter has flushed its vote (rule L8).
/// </summary>
internal sealed record VoteResponse(MemberId From, MemberId To, long Term) : Message(From, To, Term)
{
    public bool IsGranted { get; init; }

    /// <summary>
    /// The index of the last entry in the voter's log. The winner need not search where that log ends, so its first
    /// round trip can already commit.
    /// </summary>
    public long LastIndex { get; init; }

    /// <summary>The term of the entry at <see cref="LastIndex"/>.</summary>
    public long LastTerm { get; init; }
}

/// <summary>The leader orders a voter to campaign at once, in order to transfer leadership to it (rule E6).</summary>
internal sealed record TimeoutNow(MemberId From, MemberId To, long Term) : Message(From, To, Term);

/// <summary>
/// What a periodic <see cref="Heartbeat"/> tells a member, so that it is prepared for the leader's death (rule E3).
/// </summary>
/// <param name="Predecessors">The voters that should campaign before the receiver, with one bit for each position in
/// the configuration.</param>
/// <param name="FalseSilence">The leader's <see cref="Suspicions.FalseSilence"/>, in nanoseconds. If the election of
/// this leader was a false alarm, the followers learn from it to wait longer.</param>
internal sealed record FailoverPlan(ulong Predecessors, long FalseSilence);

/// <summary>
/// A member's response to a <see cref="FailoverPlan"/>: how soon it would notice the leader's death and reach a quorum.
/// The leader ranks its possible successors by it.
/// </summary>
/// <param name="SuspicionTimeout">The silence after which the member would suspect the leader, in nanoseconds.</param>
/// <param name="RoundTrip">The member's <see cref="QuorumRoundTrip"/>, in nanoseconds. It is at least the
/// election timeout if the member has lately stepped down because of its links.</param>
internal sealed record FailoverReport(long SuspicionTimeout, long RoundTrip)
{
    /// <summary>
    /// How long a member reports its links as slow after they were too narrow for it to lead, in ns. The pings of a
    /// follower cannot show that, because its links carry little. So if all links are narrow, each voter tries once in
    /// this time, and the last one stays.
    /// </summary>
    public const long SlowLinksFor = 600_000_000_000;

    public static FailoverReport Of(CoreState state)
    {
        long least = state.Now < state.SlowLinksUntil ? state.ElectionTimeout : 0;
        return new FailoverReport(state.Suspicions.Timeout, Math.Max(QuorumRoundTrip.Of(state), least));
    }

    /// <summary>Returns whether the member's links are known to be too slow for a leader.</summary>
    public bool HasSlowLinks(long electionTimeout) =>
        RoundTrip >= electionTimeout && RoundTrip != QuorumRoundTrip.Unknown;
}
