namespace Loom.Raft.Consensus;

/// <summary>
/// A copy of what a leader knows about another member, for code outside the core, such as the status and the choice of
/// a transfer's target.
/// </summary>
/// <param name="Id">The member's id.</param>
/// <param name="Match">The index up to which the member's log is known to be flushed and equal to the leader's. It is 0
/// until the member has responded in this term.</param>
/// <param name="Next">The index of the next entry to send to the member. It is always above the match (rule
/// L9).</param>
/// <param name="LastHeard">The time of the member's last message in this term, or the start of the term if there was
/// none.</param>
/// <param name="RoundTripNanoseconds">The smoothed round trip of heartbeats, which includes no flush. It is 0 while
/// unknown.</param>
/// <param name="Replicating">True if appends are pipelined to the member. It is false while the leader still looks for
/// the point where the logs agree.</param>
/// <param name="NeedsSnapshot">True if the entries that the member needs have left the leader's log (rule S4).</param>
/// <param name="Forgot">True if the member keeps refusing entries that it had acknowledged in this term, so its log is
/// shorter than it promised (rule E1).</param>
internal readonly record struct PeerView(
    MemberId Id,
    long Match,
    long Next,
    long LastHeard,
    long RoundTripNanoseconds,
    bool Replicating,
    bool NeedsSnapshot,
    bool Forgot
)
{
    /// <summary>
    /// True if the member's log is in order, but it cannot serve its data. That data is wrong (rule S5), lost, or still
    /// being copied from another member.
    /// </summary>
    public bool LacksState { get; init; }

    /// <inheritdoc cref="Progress.IsMissing"/>
    public bool IsMissing { get; init; }

    /// <inheritdoc cref="Progress.StalledFor"/>
    public long StalledFor { get; init; }

    /// <summary>
    /// The members that this member has a connection with, with one bit for each position in the configuration
    /// (<see cref="CoreInputs.Hears"/>).
    /// </summary>
    public ulong Hears { get; init; }

    /// <inheritdoc cref="Progress.Report"/>
    public FailoverReport? Report { get; init; }

    public static PeerView Of(Progress member) =>
        new(
            member.Id,
            member.Match,
            member.Next,
            member.LastHeard,
            member.RoundTripNanoseconds,
            member.Replicating,
            member.NeedsSnapshot,
            member.Forgot
        )
        {
            LacksState = member.LacksState,
            IsMissing = member.IsMissing,
            StalledFor = member.StalledFor,
            Hears = member.Hears,
            Report = member.Report,
        };
}
