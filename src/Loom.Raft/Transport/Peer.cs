using System.Net.Sockets;

namespace Loom.Raft.Transport;

/// <summary>
/// Everything about one peer: its sending channels, the connections it dialled to us, its health. A channel is up when both
/// directions are.
/// A peer's death shows first as the end of its incoming connection; then we knock once at its port, and if that
/// refuses, our own connections are dead too, and the next process must not wait for them.
/// </summary>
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

    /// <summary>Where it was reached last, or where it should be.</summary>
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

    /// <summary>From now on it is there: a connection with another address ends, and the new one is dialled.</summary>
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

    /// <summary>Called by a receiving thread for every frame, chunks included.</summary>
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

    /// <summary>A receiving thread has handed over all that there was.</summary>
    public void Settled()
    {
        if (delay is null)
        {
            context.Events.Settled();
        }
    }

    /// <summary>The peer's connection was accepted; an older one of the same channel is dead or about to be.</summary>
    public void AttachIncoming(ChannelKind channel, Socket socket)
    {
        lock (gate)
        {
            incoming[(int)channel]?.Dispose();
            incoming[(int)channel] = socket;
            // Accepted while this peer closes: the connection is ended here, or it would respond for a member that is
            // gone.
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
            // Replaced by a newer connection: the peer is there.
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
    /// The peer dialled a channel for a snapshot or for requests. It fetches one snapshot at a time, and has few lines for
    /// requests. So when there is one too many, the oldest is a dead one.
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

    /// <summary>The peer is there, or has something new to hear: no more back-off.</summary>
    public void DialNow()
    {
        control.DialNow();
        forward.DialNow();
    }

    public void OnSendingChanged(ChannelKind channel) => Publish(channel);

    /// <summary>Ends all connections that there are now; both sides dial again.</summary>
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
    /// Waits for the sending threads until a time; one that hangs in the kernel ends by itself later.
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

    private void Knock()
    {
        // A refusal says nothing of a connection that comes later: that one is with the next process.
        (Socket? Control, Socket? Forward) seen = (control.Current, forward.Current);
        try
        {
            // A refusal at an address where the peer never responded says nothing of its process.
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
            // Unreachable or unresolvable: it may live, so its connections stay.
        }
    }

    private void Publish(ChannelKind channel)
    {
        // Under the lock, so that "up" and "down" reach the owner in the order in which they became true. The owner
        // never blocks on this one.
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
                // The ping may be of a former process here, from before a boot.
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
                // A chunk: only a sign of life of the control channel (P5); its message follows when it is whole.
                if (delivery.Channel == ChannelKind.Control)
                {
                    context.Events.Heard(Target.Id);
                }
                break;
        }
    }
}
