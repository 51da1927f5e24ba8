namespace Loom.Raft;

/// <summary>What this replica knows of a peer.</summary>
/// <param name="Id">The peer.</param>
/// <param name="Connected">Its control channel is up.</param>
/// <param name="Match">On the leader: index known durable there; elsewhere 0.</param>
/// <param name="RttMilliseconds">Smoothed round-trip time, or NaN.</param>
public sealed record PeerStatus(MemberId Id, bool Connected, long Match, double RttMilliseconds)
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

    /// <summary>Its pings or responses arrive. The connections to a frozen member stay open for a while.</summary>
    internal bool IsHeard { get; init; }

    /// <summary>Its monotonic clock, compared with this member's.</summary>
    internal Model.ClockReading Clock { get; init; }
}
