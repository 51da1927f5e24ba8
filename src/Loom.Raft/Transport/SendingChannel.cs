using System.Net.Sockets;
using Loom.Raft.Consensus;
using Loom.Raft.Diagnostics;
using Loom.Raft.Platform;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Transport;

/// <summary>
/// The sending half of a channel to one peer: a thread that dials, shakes hands, and writes what waits, many messages in
/// one write (N1).
/// Each side dials its own sending connection and only reads from the other's: no side has to wait for the other to
/// reconnect, there is no rule about who dials, and a member that restarts is heard as soon as it speaks. The price is
/// a second connection per channel, and that a loss is seen on the incoming one first (see <see cref="Peer"/>).
/// </summary>
internal sealed class SendingChannel : IDisposable
{
    private readonly Peer peer;
    private readonly ChannelKind kind;
    private readonly TransportContext context;
    private readonly ChannelWriter writer;
    private readonly Signal signal = new();
    private readonly Thread thread;
    private readonly object socketGate = new();
    private Socket? socket;
    private long pongToSend;

    /// <summary>Something waits for <see cref="Push"/>. Of the loop.</summary>
    private bool hasWaiting;
    private volatile bool stopping;
    private volatile bool connected;
    private volatile bool dialNow;
    private bool connecting;
    private readonly PeerDialErrors complaints = new();
    private volatile IReadOnlyList<string>? reachedAt;

    /// <summary>Where the peer is dialled. Of the sending thread, as the two below.</summary>
    private PeerTarget target;
    private bool isElsewhere;

    /// <summary>The peer itself responded to the last attempt, whatever it said.</summary>
    private bool isThere;
    private readonly SeededRandom jitter;

    public SendingChannel(Peer peer, ChannelKind kind, TransportContext context, ulong seed)
    {
        this.peer = peer;
        this.kind = kind;
        this.context = context;
        target = peer.Target;
        writer = new ChannelWriter(peer, context);
        jitter = new SeededRandom(seed);
        thread = context.NewThread($"loom {(kind == ChannelKind.Control ? "ctl" : "fwd")} to {peer.Target.Name}", Run);
    }

    public bool Connected => connected;

    /// <summary>Why there is no connection, as last seen; empty: there is one, or nothing is known yet.</summary>
    public string Problem => connected ? "" : complaints.Text;

    /// <summary>The connection, while there is one: not the one that is being dialled.</summary>
    public Socket? Current => connected ? Volatile.Read(ref socket) : null;

    /// <summary>The URLs at which it was reached last; null: at none of those where it is now.</summary>
    public IReadOnlyList<string>? ReachedAt => reachedAt;

    private IReadOnlyList<string> Place => isElsewhere ? target.Elsewhere : target.Urls;

    public void Start() => thread.Start();

    /// <summary>False: not connected, or the queue is full. The message is dropped; its sender asks again.</summary>
    public bool Send(object message)
    {
        if (!Enqueue(message))
        {
            return false;
        }
        Push();
        return true;
    }

    /// <summary>As <see cref="Send"/>, but the message may wait for <see cref="Push"/>.</summary>
    public bool Enqueue(object message)
    {
        bool waits = connected && writer.TryEnqueue(message);
        hasWaiting |= waits;
        return waits;
    }

    /// <summary>Sends what waits, or has the channel's thread send it.</summary>
    public void Push()
    {
        if (!hasWaiting)
        {
            return;
        }
        hasWaiting = false;
        if (!writer.TryWriteNow())
        {
            signal.Set();
        }
    }

    /// <summary>Returns the peer's ping on our own connection; only the newest matters.</summary>
    public void Pong(long stamp)
    {
        Interlocked.Exchange(ref pongToSend, stamp);
        signal.Set();
    }

    /// <summary>
    /// The peer has just dialled us, so it is there: no more back-off, and an attempt that still waits for its first
    /// response begins anew, for that packet was lost.
    /// </summary>
    public void DialNow()
    {
        if (connected)
        {
            return;
        }
        lock (socketGate)
        {
            dialNow = true;
            if (connecting)
            {
                PeerDial.HangUp(socket);
            }
        }
        signal.Set();
    }

    /// <summary>The peer may be at another address than before.</summary>
    public void TickAgain()
    {
        DialNow();
        signal.Set();
    }

    /// <summary>
    /// That connection is known to be dead: the sending thread finds out now and not at its next write. Nothing happens
    /// when there is another one by now.
    /// </summary>
    public void Break(Socket? dead)
    {
        lock (socketGate)
        {
            if (dead is null || !ReferenceEquals(socket, dead))
            {
                return;
            }
            PeerDial.HangUp(dead);
        }
        signal.Set();
    }

    /// <summary>Stops; the thread ends within the handshake limit. <see cref="Join"/> waits for it.</summary>
    public void Dispose()
    {
        stopping = true;
        lock (socketGate)
        {
            PeerDial.HangUp(socket);
        }
        signal.Set();
    }

    public void Join(long until)
    {
        if (thread.ThreadState.HasFlag(ThreadState.Unstarted))
        {
            return;
        }
        _ = thread.Join((int)Math.Max(0, (until - context.Now()) / 1_000_000));
    }

    private void Run()
    {
        int failures = 0;
        while (!stopping)
        {
            long upSince = 0;
            ChannelWire? wire = null;
            long begun = context.Now();
            try
            {
                wire = Dial();
                upSince = context.Now();
                connected = true;
                reachedAt = Place;
                peer.OnSendingChanged(kind);
                complaints.Forget();
                Pump(wire);
            }
            catch (SocketException e) when (upSince == 0)
            {
                // A member that joins reads in its log of members that had no address yet.
                if (Place.Count > 0)
                {
                    Complain($"cannot reach it at {string.Join(", ", Place)}: {e.Message}");
                }
            }
            catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException or RaftException)
            {
                // RaftException: an address that a configuration brought cannot be used; that is that peer's trouble
                // alone.
                if (upSince == 0)
                {
                    Complain(e.Message);
                }
            }
            finally
            {
                Hang();
                wire?.Dispose();
            }
            if (upSince == 0 && !isThere && !dialNow)
            {
                isElsewhere = !isElsewhere && target.Elsewhere.Count > 0;
            }
            // A refusal shows after connecting, so only a connection that lasted resets the back-off; one that lasted
            // and broke is dialled again at once (E2).
            failures = upSince != 0 && context.Now() - upSince > 1_000_000_000 ? 0 : failures + 1;
            if (failures > 0)
            {
                BackOff(failures, begun);
            }
        }
    }

    private ChannelWire Dial()
    {
        dialNow = isThere = false;
        Follow();
        (Socket dialled, PeerAddress at) = PeerDial.Connect(Place, context.Settings.ConnectLimit, Adopt);
        lock (socketGate)
        {
            connecting = false;
        }
        long deadline = context.Now() + context.Settings.HandshakeLimit;
        ChannelWire wire = PeerTls.Dial(dialled, at, context.Tls, deadline, context.Now);
        try
        {
            return Greet(wire, deadline);
        }
        catch
        {
            wire.Dispose();
            throw;
        }
    }

    /// <summary>Takes over where the peer is now. False: the present connection is with an address that it has left.</summary>
    private bool Follow()
    {
        PeerTarget now = peer.Target;
        if (ReferenceEquals(now, target))
        {
            return true;
        }
        (target, isElsewhere) = (now, false);
        if (reachedAt?.SequenceEqual(now.Urls) == true)
        {
            return true;
        }
        reachedAt = null;
        complaints.Forget();
        return false;
    }

    private ChannelWire Greet(ChannelWire wire, long deadline)
    {
        HelloResponse response = Ask(wire, deadline) with { DialledAt = Place, IsGuess = isElsewhere };
        isThere = response.Self.From == target.Id;
        HelloResponse outcome = context.Gate.OnResponse(peer.Target.Id, response);
        if (outcome.Verdict == HelloVerdict.Forming)
        {
            // It was reached, so earlier trouble is over. What it waits for is told by formation itself.
            complaints.Forget();
            throw new WireException("");
        }
        if (outcome.IsTold)
        {
            _ = complaints.IsNews(isElsewhere, outcome.Reason);
        }
        if (outcome.Verdict != HelloVerdict.Accepted)
        {
            throw new WireException(outcome.Reason);
        }
        wire.EndHandshake(context.Settings.SilenceLimitOf(kind), context.Settings.SilenceLimit);
        writer.Open(wire);
        return wire;
    }

    /// <summary>
    /// With TLS 1.3 who refuses our certificate says so only behind our half of the handshake, or just hangs up.
    /// </summary>
    private HelloResponse Ask(ChannelWire wire, long deadline)
    {
        try
        {
            return ChannelHandshake.Ask(wire, context.Gate.Hello(peer.Target.Id, kind), deadline, context.Now);
        }
        catch (Exception e) when (wire.IsSecure && e is IOException or SocketException)
        {
            throw new PeerTlsException(
                $"it ended the connection behind the TLS handshake ({e.Message}); if it refuses this member's certificate, its log says why"
            );
        }
    }

    /// <summary>Makes the socket known before it blocks, so that <see cref="Dispose"/> can end the wait.</summary>
    private void Adopt(Socket dialling)
    {
        lock (socketGate)
        {
            (socket, connecting) = (dialling, true);
        }
        ObjectDisposedException.ThrowIf(stopping, this);
    }

    private void Pump(ChannelWire wire)
    {
        long nextPing = context.Now();
        while (!stopping && Follow())
        {
            long now = context.Now();
            bool pings = now >= nextPing;
            if (pings)
            {
                nextPing = now + context.Settings.PingIntervalOf(kind);
            }
            if (writer.Write(wire, Interlocked.Exchange(ref pongToSend, 0), pings ? now : 0))
            {
                continue;
            }
            _ = signal.Wait(nextPing - now);
            if (wire.Socket.SafeHandle.IsClosed || !ReferenceEquals(Volatile.Read(ref socket), wire.Socket))
            {
                throw new WireException("closed");
            }
        }
    }

    private void Hang()
    {
        bool was = connected;
        connected = false;
        lock (socketGate)
        {
            PeerDial.HangUp(socket);
            (socket, connecting) = (null, false);
        }
        writer.Close();
        if (was)
        {
            peer.OnSendingChanged(kind);
        }
    }

    /// <param name="failures">In a row.</param>
    /// <param name="begun">When the last attempt began: one that waited in vain has been the pause already.</param>
    private void BackOff(int failures, long begun)
    {
        long most = Math.Min(context.Settings.BackOffMost, context.Settings.BackOffFirst << Math.Min(failures, 10));
        long until = begun + most / 2 + jitter.Below(most / 2 + 1);
        while (!stopping && !dialNow && context.Now() is var now && now < until)
        {
            _ = signal.Wait(until - now);
        }
    }

    /// <summary>
    /// Each trouble is logged when it changes, not at every attempt. An attempt that was ended for a better one is
    /// none.
    /// </summary>
    private void Complain(string trouble)
    {
        if (stopping || dialNow || !complaints.IsNews(isElsewhere, trouble))
        {
            return;
        }
        // Both channels have the same trouble, as a rule: it is said once.
        if (kind == ChannelKind.Forward && !peer.Channel(ChannelKind.Control).Connected)
        {
            return;
        }
        context.Log.LogWarning(RaftEvents.PeerUnreachable, "Member {Peer}: {Problem}", peer.Target.Title, trouble);
    }
}
