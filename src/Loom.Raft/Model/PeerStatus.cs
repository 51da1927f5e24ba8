namespace Loom.Raft;

/// <summary>What this replica knows about one other member.</summary>
/// <param name="Id">The id of that member.</param>
/// <param name="Connected">True if the control connection to that member, which carries heartbeats and entries, is
/// open.</param>
/// <param name="Match">On the leader, the index up to which that member is known to have flushed the log. On other
/// members it is 0.</param>
/// <param name="RttMilliseconds">The smoothed round-trip time to that member, or NaN if it is not known.</param>
public sealed record PeerStatus(MemberId Id, bool Connected, long Match, double RttMilliseconds)
{
    /// <summary>
    /// The protocol version that this member and the peer use with each other, or 0 if the peer has not been heard yet.
    /// </summary>
    public int ProtocolVersion { get; init; }

    /// <summary>
    /// Where clients reach the peer, according to its last handshake. The list is empty if the peer has not been heard
    /// yet. The configuration has the same URLs a moment later, once the leader has written them to the log.
    /// </summary>
    public IReadOnlyList<string> ClientUrls { get; init; } = [];

    /// <summary>
    /// The last known reason why the peer is not connected, such as an unreachable address, a refusal or a bad
    /// certificate. It is empty if the peer is connected, or if no reason is known yet.
    /// </summary>
    public string Problem { get; init; } = "";

    /// <summary>
    /// True if the peer's pings or responses arrive. Being connected is not enough, because the connections to a frozen
    /// member stay open for a while.
    /// </summary>
    internal bool IsHeard { get; init; }

    /// <summary>The peer's monotonic clock, compared with this member's.</summary>
    internal Model.ClockReading Clock { get; init; }
}
