namespace Loom.Raft.Consensus;

/// <summary>What a leader knows of another member, for status and for the choice of a transfer's target.</summary>
/// <param name="Id">The member.</param>
/// <param name="Match">Index known to be flushed there and equal to this log; 0 until it responded in this term.</param>
/// <param name="Next">Index of the next entry to send: 0 &lt;= Match &lt; Next (L9).</param>
/// <param name="LastHeard">Time of its last message in this term; the start of the term before that.</param>
/// <param name="RoundTripNanoseconds">Smoothed round trip of heartbeats, without flushes; 0 while unknown.</param>
/// <param name="Replicating">Appends are pipelined to it; false while the leader still looks for the point where the
/// logs agree.</param>
/// <param name="NeedsSnapshot">The entries that it needs have left this log (S4).</param>
/// <param name="Forgot">It refuses, again and again, what it had acknowledged in this term: its log is shorter than it
/// promised (E1).</param>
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
    /// Its log is in order, but its data cannot be served: wrong (S5), lost, or being copied from another member.
    /// </summary>
    public bool LacksState { get; init; }

    /// <inheritdoc cref="Progress.IsMissing"/>
    public bool IsMissing { get; init; }

    /// <inheritdoc cref="Progress.StalledFor"/>
    public long StalledFor { get; init; }

    /// <summary>The members that it hears (<see cref="CoreInputs.Hears"/>).</summary>
    public ulong Hears { get; init; }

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
        };
}
