using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Transport;

/// <summary>
/// Manages all connections between this member and its peers. It has the listeners, a control and a forward channel for
/// each peer, and one bulk channel on which this member fetches a snapshot (rules N1 and N2).
/// </summary>
/// <remarks>
/// A send never waits. If the peer is not connected or its queue is full, the message is dropped, and the sender
/// retries. Peers are added and removed as the configuration changes (rule E4).
/// </remarks>
internal sealed class PeerTransport : IDisposable
{
    private readonly TransportContext context;
    private readonly IReadOnlyDictionary<string, TimeSpan> testDelays;
    private readonly List<PeerListener> listeners = [];
    private readonly object gate = new();
    private volatile Peer[] peers = [];
    private ulong nextSeed;
    private bool started;
    private bool closed;

    /// <summary>Binds the listening addresses. Nothing is accepted or dialled before <see cref="Start"/>.</summary>
    /// <exception cref="RaftException">CannotOpen: an address cannot be used.</exception>
    public PeerTransport(
        MemberId self,
        IReadOnlyList<PeerTarget> targets,
        IReadOnlyList<string> listenUrls,
        IReadOnlyDictionary<string, TimeSpan> testDelays,
        ulong seed,
        TransportContext context
    )
    {
        this.context = context;
        Bulk = new BulkDialler(context, Find, ChannelKind.Bulk);
        this.testDelays = testDelays;
        nextSeed = seed;
        foreach (string url in targets.SelectMany(t => t.AllUrls))
        {
            _ = PeerAddress.Parse(url);
        }
        Reconcile(targets);
        try
        {
            foreach (string url in listenUrls)
            {
                listeners.Add(new PeerListener(PeerAddress.Parse(url), self, context, Find));
            }
        }
        catch
        {
            Dispose();
            throw;
        }
        OpenUrls = [.. listeners.Select(listener => listener.OpenUrl).OfType<string>()];
    }

    /// <summary>The id, name, datacenter and addresses of each peer that the transport currently connects to.</summary>
    public IEnumerable<PeerTarget> Targets => peers.Select(peer => peer.Target);

    /// <summary>The URLs on which this member listens, and which other machines can reach without a certificate.</summary>
    public IReadOnlyList<string> OpenUrls { get; }

    /// <summary>Dials the member from which this one fetches a snapshot.</summary>
    public BulkDialler Bulk { get; }

    /// <summary>Returns a new dialler for one connection that carries requests. The caller must close it.</summary>
    public BulkDialler NewRpcDialler() => new(context, Find, ChannelKind.Rpc);

    public void Start()
    {
        foreach (PeerListener listener in listeners)
        {
            listener.Start();
        }
        lock (gate)
        {
            started = !closed;
            if (started)
            {
                foreach (Peer peer in peers)
                {
                    peer.Start();
                }
            }
        }
    }

    /// <summary>
    /// Sets the list of peers, without waiting. New peers are dialled, and those that are not listed are disconnected.
    /// The others keep their connections, except those to an address that they have left.
    /// </summary>
    public void Reconcile(IReadOnlyList<PeerTarget> targets)
    {
        lock (gate)
        {
            if (closed)
            {
                return;
            }
            Peer[] before = peers;
            peers = [.. targets.Select(target => Moved(before, target) ?? NewPeer(target))];
            foreach (Peer gone in before.Except(peers))
            {
                gone.Dispose();
            }
            if (started)
            {
                foreach (Peer added in peers.Except(before))
                {
                    added.Start();
                }
            }
        }
    }

    public void Send(Message message) => _ = Find(message.To)?.Channel(ChannelKind.Control).Send(message);

    /// <summary>Sends consensus messages. All messages to one peer usually go out in one write.</summary>
    public void Send(List<Message> messages)
    {
        foreach (Message message in messages)
        {
            _ = Find(message.To)?.Channel(ChannelKind.Control).Enqueue(message);
        }
        foreach (Peer peer in peers)
        {
            peer.Channel(ChannelKind.Control).Push();
        }
    }

    public void Send(ForwardMessage message) => _ = Find(message.To)?.Channel(ChannelKind.Forward).Send(message);

    public bool IsUp(MemberId peer, ChannelKind channel) => Find(peer)?.IsUp(channel) ?? false;

    /// <summary>
    /// Returns the last known reason why a peer is not connected. The text is empty if the peer is connected, or
    /// nothing is known yet.
    /// </summary>
    public string ProblemOf(MemberId id) => Find(id)?.Channel(ChannelKind.Control).Problem ?? "";

    public Model.ClockReading ClockOf(MemberId id) => Find(id)?.Health.Clock ?? default;

    /// <inheritdoc cref="PeerHealth.WorstRoundTrip"/>
    public long RoundTripTo(MemberId id) =>
        Find(id) is { } peer && peer.IsUp(ChannelKind.Control)
            ? peer.Health.WorstRoundTrip(context.Now())
            : QuorumRoundTrip.Unknown;

    /// <summary>Returns whether the peer is connected, and its pings or pongs are arriving.</summary>
    public bool Hears(MemberId id) =>
        Find(id) is { } peer && peer.IsUp(ChannelKind.Control) && !peer.Health.HasMissedPings(context.Now());

    /// <summary>
    /// Returns whether the peer is connected, and its round-trip time in milliseconds, which is NaN if unknown.
    /// </summary>
    public (bool Connected, double Rtt) StatusOf(MemberId id) =>
        Find(id) is { } peer ? (peer.IsUp(ChannelKind.Control), peer.Health.RttMilliseconds) : (false, double.NaN);

    /// <summary>Makes all unconnected channels dial at once, because this member's hello has changed.</summary>
    public void Redial()
    {
        foreach (Peer peer in peers)
        {
            peer.DialNow();
        }
    }

    /// <summary>Closes the connections with a peer, so that it must pass the handshake again.</summary>
    public void HangUp(MemberId peer) => Find(peer)?.HangUp();

    /// <summary>Discards the consensus messages that are not sent yet, by resetting their connections (rule E8).</summary>
    public void ResetControlChannels()
    {
        foreach (Peer peer in peers)
        {
            peer.Channel(ChannelKind.Control).Reset();
        }
    }

    /// <summary>
    /// Closes the port and all connections, without waiting for their threads. It may be called more than once.
    /// </summary>
    public void Close()
    {
        lock (gate)
        {
            closed = true;
        }
        foreach (PeerListener listener in listeners)
        {
            listener.Dispose();
        }
        Bulk.Close();
        foreach (Peer peer in peers)
        {
            peer.Dispose();
        }
    }

    public void Dispose()
    {
        Close();
        long until = context.Now() + 500_000_000;
        foreach (Peer peer in peers)
        {
            peer.Join(until);
        }
    }

    private static Peer? Moved(Peer[] before, PeerTarget target)
    {
        Peer? same = Array.Find(before, peer => peer.Target.IsSameMember(target));
        if (same is not null && !same.Target.IsSame(target))
        {
            same.MoveTo(target);
        }
        return same;
    }

    private Peer NewPeer(PeerTarget target)
    {
        _ = testDelays.TryGetValue(target.Datacenter, out TimeSpan delay);
        nextSeed += 2;
        return new Peer(target, context, delay, nextSeed);
    }

    private Peer? Find(MemberId id)
    {
        foreach (Peer peer in peers)
        {
            if (peer.Target.Id == id)
            {
                return peer;
            }
        }
        return null;
    }
}
