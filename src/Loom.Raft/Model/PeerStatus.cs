namespace Loom.Raft;

/// <summary>What this replica knows of a peer.</summary>
/// <param name="Id">The peer.</param>
/// <param name="Connected">Its control channel is up.</param>
/// <param name="Match">On the leader: index known durable there; elsewhere 0.</param>
/// <param name="RttMilliseconds">Smoothed round-trip time, or NaN.</param>
/// <param name="Suspicion">Phi of the accrual failure detector; 0 when never heard.</param>
public sealed record PeerStatus(MemberId Id, bool Connected, long Match, double RttMilliseconds, double Suspicion)
{
    /// <summary>The version of the protocol between members that it speaks with this one; 0: it was not heard.</summary>
    public int ProtocolVersion { get; init; }

    /// <summary>
    /// Where clients reach it, as it said in its last greeting; empty: it was not heard. The configuration has the same
    /// URLs a moment later, once the leader has written them down.
    /// </summary>
    public IReadOnlyList<string> ClientUrls { get; init; } = [];

    /// <summary>
    /// Why it is not connected, as last seen: an address that cannot be reached, a refusal, a certificate. Empty: it
    /// is, or nothing is known yet.
    /// </summary>
    public string Problem { get; init; } = "";

    /// <summary>
    /// The connections to a frozen member stay open for a while, so its pings count too. A suspicion of 8 is the failure
    /// detector's own threshold: about two seconds without a ping.
    /// </summary>
    internal bool IsHeard => Connected && Suspicion < Model.SilenceDetector.Threshold;

    /// <summary>Its monotonic clock, compared with this member's.</summary>
    internal Model.ClockReading Clock { get; init; }
}
