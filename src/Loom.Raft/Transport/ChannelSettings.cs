using Loom.Platform.Tls;
using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Transport;

/// <summary>
/// The timeouts and size limits of the channels between members. Times are in nanoseconds, and sizes in bytes.
/// </summary>
internal sealed record ChannelSettings
{
    /// <summary>
    /// The time between two pings on a control channel, whatever else is sent. Pings measure the round trip, detect a
    /// silent peer, and prove that both directions work.
    /// </summary>
    public long PingInterval { get; init; } = 500_000_000;

    /// <summary>The time after which a silent connection is closed. It is five ping intervals.</summary>
    public long SilenceLimit { get; init; } = 2_500_000_000;

    /// <summary>
    /// The timeout of one attempt to connect. The system resends a lost first packet after a second, and then ever less
    /// often. A new attempt works just as well, and avoids those longer waits.
    /// </summary>
    public long ConnectLimit { get; init; } = 1_000_000_000;

    /// <summary>The timeout of the handshake that follows the connect.</summary>
    public long HandshakeLimit { get; init; } = 2_000_000_000;

    public long BackOffFirst { get; init; } = 10_000_000;

    public long BackOffMost { get; init; } = 500_000_000;

    /// <summary>
    /// The time after a member's port opens within which each member that knows it, and can reach it, has connected. It
    /// allows for an earlier attempt that must fail first.
    /// </summary>
    public long CallLimit => Math.Max(ConnectLimit, BackOffMost) * 5 / 4;

    /// <summary>
    /// The max bytes that may wait on one channel. It is twice what may be in flight to one peer (rule P5).
    /// </summary>
    public long QueueBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>
    /// The max size of a message that travels in chunks. It has room for the largest proposal with its envelope, or for
    /// an append of many entries.
    /// </summary>
    public int MaxMessageBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// The max number of connections that have not finished their handshake
    /// (<see cref="UnfinishedHandshakes{T}"/>).
    /// </summary>
    public int MaxPendingHandshakes { get; init; } = 32;

    /// <summary>
    /// The time after which a bulk channel, which carries a snapshot or requests, is closed if the other side neither
    /// sends nor accepts bytes. A bulk channel has no pings, so the limit must exceed the time that capturing the state
    /// or reading cold records may take.
    /// </summary>
    public long BulkSilenceLimit { get; init; } = 20_000_000_000;

    /// <summary>
    /// The max bytes of received frames that <c>--test-peer-delay</c> holds back. Beyond that, the socket is not read.
    /// </summary>
    public long MaxDelayedBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// The factor by which a forward channel's ping interval and silence limit are longer, because no failure detector
    /// depends on that channel.
    /// </summary>
    public const int ForwardFactor = 4;

    public long PingIntervalOf(ChannelKind channel) =>
        channel == ChannelKind.Control ? PingInterval : PingInterval * ForwardFactor;

    public long SilenceLimitOf(ChannelKind channel) =>
        channel == ChannelKind.Control ? SilenceLimit : SilenceLimit * ForwardFactor;

    public static ChannelSettings For(TimeSpan heartbeat, TimeSpan electionTimeout, int maxProposalBytes)
    {
        long ping = Math.Max(heartbeat.Ticks, electionTimeout.Ticks / 2) * 100;
        return new ChannelSettings
        {
            PingInterval = ping,
            SilenceLimit = ping * 5,
            // An election timeout is at least ten round trips.
            ConnectLimit = Math.Max(1_000_000_000, electionTimeout.Ticks * 100 / 5),
            HandshakeLimit = Math.Max(2_000_000_000, electionTimeout.Ticks * 100),
            MaxMessageBytes = Math.Max(4 * 1024 * 1024, maxProposalBytes + 256 * 1024),
            QueueBytes = Math.Max(8 * 1024 * 1024, 2L * maxProposalBytes),
        };
    }
}

/// <summary>What the transport must know about a peer: its id, its name, its datacenter and its addresses.</summary>
internal sealed record PeerTarget(MemberId Id, string Name, string Datacenter, IReadOnlyList<string> Urls)
{
    /// <summary>
    /// The peer's name for log messages. A member that was added without a name has none until its first start, so its
    /// id is used.
    /// </summary>
    public string Title => Name.Length > 0 ? Name : $"the new member {Id}";

    /// <summary>
    /// Other URLs at which the peer may be, if it is not at <see cref="Urls"/>. The list may be empty.
    /// </summary>
    public IReadOnlyList<string> Elsewhere { get; init; } = [];

    public IEnumerable<string> AllUrls => Urls.Concat(Elsewhere);

    public static PeerTarget Of(Member member) => new(member.Id, member.Label, member.Datacenter, member.PeerUrls);

    /// <summary>Returns whether both describe the same member, even if the URLs differ.</summary>
    public bool IsSameMember(PeerTarget other) =>
        Id == other.Id && Name == other.Name && Datacenter == other.Datacenter;

    /// <summary>Returns whether both describe the same member with the same URLs.</summary>
    public bool IsSame(PeerTarget other) =>
        IsSameMember(other) && Urls.SequenceEqual(other.Urls) && Elsewhere.SequenceEqual(other.Elsewhere);
}

/// <summary>
/// The callbacks by which the transport reports to its owner, on the transport's own threads. A receiving thread blocks
/// in them while the owner's inbox is full, and TCP passes that back-pressure on to the sender.
/// </summary>
internal interface IPeerEvents
{
    /// <summary>The gate for connections of observers, or null if this member feeds no observers.</summary>
    IObserverGate? Observers => null;

    void Received(Message message, int bytes);

    void Received(ForwardMessage message, int bytes);

    /// <summary>
    /// Reports that the calling thread, which receives from a peer, has delivered all messages that had arrived. The
    /// thread holds no lock, so the transport's owner may use it to process those messages.
    /// </summary>
    void Settled();

    /// <summary>
    /// Reports that a chunk of a long message has arrived, which shows that the peer is alive (rule P5).
    /// </summary>
    void Heard(MemberId peer);

    /// <summary>Reports that a channel has become usable in both directions, or has stopped being so.</summary>
    void ChannelChanged(MemberId peer, ChannelKind channel, bool up);

    /// <summary>
    /// Serves a peer that has opened a bulk channel to fetch a snapshot. The call runs on the connection's own thread,
    /// and the owner may keep that thread until it is done.
    /// </summary>
    void Serve(BulkConnection connection);

    /// <summary>Serves a peer that has opened a channel for requests, on the connection's own thread.</summary>
    void Respond(BulkConnection connection);

    /// <summary>
    /// Reports that a thread of the transport has failed because of a fault in this process, and not in the network.
    /// </summary>
    void Failed(Exception error);
}
