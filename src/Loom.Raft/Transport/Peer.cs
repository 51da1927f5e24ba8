using System.Net.Sockets;

namespace Loom.Raft.Transport;

/// <summary>
/// Holds all connections with one other member: the channels on which we send, the connections that it has opened to
/// us, and its health. A channel counts as up when both of its directions are connected.
/// </summary>
/// <remarks>
/// When a peer dies, its incoming connection ends first. We then try once to connect to its port. If the port refuses,
/// our sending connections are dead too, and we close them so that the peer's next process need not wait for them.
/// </remarks>
internal sealed class Peer : IDisposable
{
    private const int MaxRpcChannels = 8;

    private readonly TransportContext context;
    private readonly object gate = new();
    private readonly SendingChannel control;
    private readonly SendingChannel forward;
    private readonly Socket?[] incoming = new Socket?[3];
    private readonly List<(ChannelKind Channel, Socket Socket)> bulk = [];
    private readonly bool[] up = new bool[4];
    private readonly DelayLine? delay;
    private volatile PeerTarget target;
    private volatile bool stopping;

    public Peer(PeerTarget target, TransportContext context, TimeSpan testDelay, ulong seed)
    {
        this.target = target;
        this.context = context;
        Health = new PeerHealth(context.Settings.PingInterval);
        control = new SendingChannel(this, ChannelKind.Control, context, seed);
        forward = new SendingChannel(this, ChannelKind.Forward, context, seed + 1);
        if (testDelay > TimeSpan.Zero)
        {
            delay = new DelayLine(target.Name, testDelay, context, Deliver);
        }
    }

    public PeerTarget Target => target;

    /// <summary>The URLs at which the peer was last reached, or else those at which it should be.</summary>
    public IReadOnlyList<string> Urls => control.ReachedAt ?? Target.Urls;

    public PeerHealth Health { get; }

    public bool IsUp(ChannelKind channel)
    {
        lock (gate)
        {
            return up[(int)channel];
        }
    }

    public SendingChannel Channel(ChannelKind channel) => channel == ChannelKind.Control ? control : forward;

    /// <summary>
    /// Changes the peer's address. A connection to another address is closed, and the new address is dialled.
    /// </summary>
    public void MoveTo(PeerTarget place)
    {
        target = place;
        control.TickAgain();
        forward.TickAgain();
    }

    public void Start()
    {
        delay?.Start();
        control.Start();
        forward.Start();
    }

    /// <summary>
    /// Delivers a received message, ping, pong or chunk from this peer to the transport's owner, after the simulated
    /// delay if there is one. A receiving thread calls it for each frame.
    /// </summary>
    public void Arrived(Delivery delivery)
    {
        if (delay is null)
        {
            Deliver(delivery);
        }
        else
        {
            delay.Add(delivery);
        }
    }

    /// <summary>
    /// Tells the transport's owner that a receiving thread has delivered all messages that had arrived from this peer.
    /// </summary>
    public void Settled()
    {
        if (delay is null)
        {
            context.Events.Settled();
        }
    }

    /// <summary>
    /// Registers a connection that the peer has opened. An older one of the same channel is closed, because it is dead
    /// or soon will be.
    /// </summary>
    public void AttachIncoming(ChannelKind channel, Socket socket)
    {
        lock (gate)
        {
            incoming[(int)channel]?.Dispose();
            incoming[(int)channel] = socket;
            // This object is being disposed. End the connection, or it would respond for a member that is gone.
            if (stopping)
            {
                PeerDial.HangUp(socket);
            }
        }
        Channel(channel).DialNow();
        Publish(channel);
    }

    public void DetachIncoming(ChannelKind channel, Socket socket)
    {
        lock (gate)
        {
            // A newer connection has replaced this one, so the peer is alive.
            if (!ReferenceEquals(incoming[(int)channel], socket))
            {
                return;
            }
            incoming[(int)channel] = null;
        }
        Publish(channel);
        if (channel == ChannelKind.Control && !stopping)
        {
            Knock();
        }
    }

    /// <summary>
    /// Registers a connection that the peer has opened for a snapshot or for requests. A peer fetches one snapshot at a
    /// time, and uses few connections for requests. So if there is one too many, the oldest must be dead, and is
    /// closed.
    /// </summary>
    public void AttachBulk(ChannelKind channel, Socket socket)
    {
        lock (gate)
        {
            bulk.Add((channel, socket));
            if (bulk.Count(held => held.Channel == channel) > (channel == ChannelKind.Bulk ? 1 : MaxRpcChannels))
            {
                int oldest = bulk.FindIndex(held => held.Channel == channel);
                PeerDial.HangUp(bulk[oldest].Socket);
                bulk.RemoveAt(oldest);
            }
            if (stopping)
            {
                PeerDial.HangUp(socket);
            }
        }
    }

    public void DetachBulk(Socket socket)
    {
        lock (gate)
        {
            bulk.RemoveAll(held => ReferenceEquals(held.Socket, socket));
        }
    }

    /// <summary>
    /// Ends the backoff and dials at once, because the peer is known to be up or this member has news for it.
    /// </summary>
    public void DialNow()
    {
        control.DialNow();
        forward.DialNow();
    }

    public void OnSendingChanged(ChannelKind channel) => Publish(channel);

    /// <summary>Closes all current connections. Both sides then dial again.</summary>
    public void HangUp()
    {
        control.Break(control.Current);
        forward.Break(forward.Current);
        HangUpIncoming();
    }

    public void Dispose()
    {
        stopping = true;
        control.Dispose();
        forward.Dispose();
        delay?.Dispose();
        HangUpIncoming();
    }

    /// <summary>
    /// Waits for the sending threads to end, at most until this monotonic time. A thread that hangs in the kernel ends
    /// by itself later.
    /// </summary>
    public void Join(long until)
    {
        control.Join(until);
        forward.Join(until);
    }

    private void HangUpIncoming()
    {
        lock (gate)
        {
            foreach (Socket? socket in incoming.Concat(bulk.Select(held => held.Socket)))
            {
                PeerDial.HangUp(socket);
            }
        }
    }

    /// <summary>Tests whether the peer's port refuses connections, and if so closes our connections to it.</summary>
    private void Knock()
    {
        // Note the connections first. One that is made later belongs to the peer's next process, and must stay.
        (Socket? Control, Socket? Forward) seen = (control.Current, forward.Current);
        try
        {
            // Prefer the address at which the peer responded. A refusal elsewhere says nothing about its process.
            PeerDial
                .Connect(control.ReachedAt ?? [.. Target.AllUrls], context.Settings.ConnectLimit, static _ => { })
                .Socket.Dispose();
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused)
        {
            control.Break(seen.Control);
            forward.Break(seen.Forward);
        }
        catch (Exception e) when (e is SocketException or RaftException)
        {
            // The peer is unreachable, or its name does not resolve. It may still be alive, so its connections stay.
        }
    }

    private void Publish(ChannelKind channel)
    {
        // Report under the lock, so that "up" and "down" reach the owner in the order in which they happened. The owner
        // never blocks in this callback.
        lock (gate)
        {
            bool now = incoming[(int)channel] is not null && Channel(channel).Connected;
            if (now == up[(int)channel])
            {
                return;
            }
            up[(int)channel] = now;
            context.Events.ChannelChanged(Target.Id, channel, now);
        }
    }

    private void Deliver(Delivery delivery)
    {
        switch (delivery.Kind)
        {
            case FrameKind.Message:
                context.Events.Received((Consensus.Message)delivery.Message!, delivery.Bytes);
                break;
            case FrameKind.Forward:
                context.Events.Received((Proposals.ForwardMessage)delivery.Message!, delivery.Bytes);
                break;
            case FrameKind.Ping:
                if (delivery.Channel == ChannelKind.Control)
                {
                    Health.PingArrived(context.Now());
                }
                Channel(delivery.Channel).Pong(delivery.Stamp);
                break;
            case FrameKind.Pong:
                // The pong may answer a ping of an earlier process on this machine, from before a reboot.
                if (delivery.Channel == ChannelKind.Control && context.Now() is var now && delivery.Stamp <= now)
                {
                    Health.PongArrived((Pong)delivery.Message!, now);
                    context.Dates.Note(
                        Target.Name.Length > 0 ? Target.Name : Target.Id.ToString(),
                        (Pong)delivery.Message!,
                        now
                    );
                }
                break;
            default:
                // A chunk is only a sign of life on the control channel (rule P5). Its message is delivered when it is
                // complete.
                if (delivery.Channel == ChannelKind.Control)
                {
                    context.Events.Heard(Target.Id);
                }
                break;
        }
    }
}
