using Loom.Platform.Tls;
using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Transport;

/// <summary>Times and bounds of the channels. Nanoseconds and bytes.</summary>
internal sealed record ChannelSettings
{
    /// <summary>
    /// A ping travels this often on each control channel, whatever else does: round-trip time, failure detector, and proof
    /// that both directions live.
    /// </summary>
    public long PingInterval { get; init; } = 500_000_000;

    /// <summary>A connection that says nothing for so long is closed (four pings).</summary>
    public long SilenceLimit { get; init; } = 2_500_000_000;

    /// <summary>
    /// One attempt to connect. The system repeats a lost first packet after a second, and later ever less often: a new
    /// attempt is as good, and is never late.
    /// </summary>
    public long ConnectLimit { get; init; } = 1_000_000_000;

    /// <summary>The handshake behind it.</summary>
    public long HandshakeLimit { get; init; } = 2_000_000_000;

    public long BackOffFirst { get; init; } = 10_000_000;

    public long BackOffMost { get; init; } = 500_000_000;

    /// <summary>
    /// A member whose port opens is called within this time by each member that knows it and can reach it. An attempt
    /// that began before may have to fail first.
    /// </summary>
    public long CallLimit => Math.Max(ConnectLimit, BackOffMost) * 5 / 4;

    /// <summary>Waiting messages of one channel (P5): twice what one peer may have in flight.</summary>
    public long QueueBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>
    /// Largest message that chunks may add up to: the largest proposal with room for its envelope, or an append of
    /// many.
    /// </summary>
    public int MaxMessageBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>Connections whose handshake is not done (<see cref="UnfinishedHandshakes{T}"/>).</summary>
    public int MaxPendingHandshakes { get; init; } = 32;

    /// <summary>
    /// A bulk channel on which the other side neither sends nor takes anything for so long is closed. The limit is longer
    /// than a capture or a cold read may take, because a bulk channel carries no pings.
    /// </summary>
    public long BulkSilenceLimit { get; init; } = 20_000_000_000;

    /// <summary>Received frames held by <c>--test-peer-delay</c>; beyond, the socket is not read.</summary>
    public long MaxDelayedBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>Forward channels carry no failure detector: they ping less.</summary>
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
            // An election timeout is ten round trips or more.
            ConnectLimit = Math.Max(1_000_000_000, electionTimeout.Ticks * 100 / 5),
            HandshakeLimit = Math.Max(2_000_000_000, electionTimeout.Ticks * 100),
            MaxMessageBytes = Math.Max(4 * 1024 * 1024, maxProposalBytes + 256 * 1024),
            QueueBytes = Math.Max(8 * 1024 * 1024, 2L * maxProposalBytes),
        };
    }
}

/// <summary>A peer as the transport needs it.</summary>
internal sealed record PeerTarget(MemberId Id, string Name, string Datacenter, IReadOnlyList<string> Urls)
{
    /// <summary>What messages call it: a member that was added without a name has none before its first start.</summary>
    public string Title => Name.Length > 0 ? Name : $"the new member {Id}";

    /// <summary>Where it may be if it is not at <see cref="Urls"/>; empty: nowhere else.</summary>
    public IReadOnlyList<string> Elsewhere { get; init; } = [];

    public IEnumerable<string> AllUrls => Urls.Concat(Elsewhere);

    public static PeerTarget Of(Member member) => new(member.Id, member.Label, member.Datacenter, member.PeerUrls);

    /// <summary>The same member, wherever it is.</summary>
    public bool IsSameMember(PeerTarget other) =>
        Id == other.Id && Name == other.Name && Datacenter == other.Datacenter;

    /// <summary>The same member at the same place.</summary>
    public bool IsSame(PeerTarget other) =>
        IsSameMember(other) && Urls.SequenceEqual(other.Urls) && Elsewhere.SequenceEqual(other.Elsewhere);
}

/// <summary>
/// What the transport tells its owner, on the transport's own threads: receivers block here when the owner's inbox is
/// full, which is the back-pressure TCP passes on.
/// </summary>
internal interface IPeerEvents
{
    /// <summary>Null: this member feeds no observers.</summary>
    IObserverGate? Observers => null;

    void Received(Message message, int bytes);

    void Received(ForwardMessage message, int bytes);

    /// <summary>
    /// All that had arrived was handed over by now. The thread holds no lock, and may be used to deal with it.
    /// </summary>
    void Settled();

    /// <summary>A chunk of a long message arrived (P5).</summary>
    void Heard(MemberId peer);

    /// <summary>Both directions of a channel are usable, or no longer.</summary>
    void ChannelChanged(MemberId peer, ChannelKind channel, bool up);

    /// <summary>
    /// A peer dialled a bulk channel: it wants a snapshot. The thread is the connection's own, and belongs to the owner
    /// until this returns.
    /// </summary>
    void Serve(BulkConnection connection);

    /// <summary>As <see cref="Serve"/>, for a peer that has requests.</summary>
    void Respond(BulkConnection connection);

    /// <summary>A thread of the transport failed for a reason of ours, not the network's.</summary>
    void Failed(Exception error);
}
