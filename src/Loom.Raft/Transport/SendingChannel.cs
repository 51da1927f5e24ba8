using System.Net.Sockets;
using Loom.Raft.Consensus;
using Loom.Raft.Diagnostics;
using Loom.Raft.Platform;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Transport;

/// <summary>
/// The sending half of a channel to one peer. Its thread connects, performs the handshake, writes the waiting messages,
/// and reconnects with backoff after a failure (rule N1).
/// </summary>
/// <remarks>
/// Each side dials the connection on which it sends, and only reads from the other side's connection. So no rule is
/// needed about who dials, no side waits for the other to reconnect, and a restarted member is heard as soon as it
/// sends. The price is a second connection for each channel, and that a dead peer is first noticed on the incoming one
/// (see <see cref="Peer"/>).
/// </remarks>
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

    /// <summary>True if a queued message waits for <see cref="Push"/>. Only the loop uses this field.</summary>
    private bool hasWaiting;
    private volatile bool stopping;
    private volatile bool connected;
    private volatile bool dialNow;
    private bool connecting;
    private readonly PeerDialErrors complaints = new();
    private volatile IReadOnlyList<string>? reachedAt;

    /// <summary>The peer's addresses. Only the sending thread uses this field and the next two.</summary>
    private PeerTarget target;
    private bool isElsewhere;

    /// <summary>True if the peer itself responded to the last attempt, even with a refusal.</summary>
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

    /// <summary>
    /// The last known reason why there is no connection. It is empty if there is one, or nothing is known yet.
    /// </summary>
    public string Problem => connected ? "" : complaints.Text;

    /// <summary>
    /// The socket of the established connection, or null if there is none or it is still being dialled.
    /// </summary>
    public Socket? Current => connected ? Volatile.Read(ref socket) : null;

    /// <summary>
    /// The URLs at which the peer was last reached, or null if it has not been reached since its URLs were set.
    /// </summary>
    public IReadOnlyList<string>? ReachedAt => reachedAt;

    private IReadOnlyList<string> Place => isElsewhere ? target.Elsewhere : target.Urls;

    public void Start() => thread.Start();

    /// <summary>
    /// Sends a message without waiting. Returns false if the channel is not connected or its queue is full. The message
    /// is then dropped, and its sender must retry.
    /// </summary>
    public bool Send(object message)
    {
        if (!Enqueue(message))
        {
            return false;
        }
        Push();
        return true;
    }

    /// <summary>
    /// Queues a message like <see cref="Send"/>, but it may not leave until <see cref="Push"/> is called.
    /// </summary>
    public bool Enqueue(object message)
    {
        bool waits = connected && writer.TryEnqueue(message);
        hasWaiting |= waits;
        return waits;
    }

    /// <summary>
    /// Sends the messages that were queued for the peer without blocking, or wakes the channel's thread to send them.
    /// </summary>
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

    /// <summary>
    /// Answers the peer's ping on this connection. If several pings wait, only the newest is answered.
    /// </summary>
    public void Pong(long stamp)
    {
        Interlocked.Exchange(ref pongToSend, stamp);
        signal.Set();
    }

    /// <summary>
    /// Ends the backoff and dials at once, for example because the peer has just dialled us. An attempt that still
    /// waits to connect is restarted, because its first packet was probably lost.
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

    /// <summary>Makes the sending thread check the peer's address, which may have changed.</summary>
    public void TickAgain()
    {
        DialNow();
        signal.Set();
    }

    /// <summary>
    /// Closes a connection that is known to be dead, so that the sending thread notices now and not at its next write.
    /// It does nothing if another connection has replaced that one.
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

    /// <summary>
    /// Ends the connection, and discards what waits in the socket's buffer. An orderly close would first send all of it.
    /// </summary>
    public void Reset()
    {
        lock (socketGate)
        {
            try
            {
                socket?.LingerState = new LingerOption(enable: true, seconds: 0);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // The connection has already ended.
            }
            PeerDial.HangUp(socket);
        }
        signal.Set();
    }

    /// <summary>
    /// Stops the channel. Its thread ends within the handshake limit, and <see cref="Join"/> waits for that.
    /// </summary>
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
                // A joining member may find members in its log that had no address yet. That is not worth a warning.
                if (Place.Count > 0)
                {
                    Complain($"cannot reach it at {string.Join(", ", Place)}: {e.Message}");
                }
            }
            catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException or RaftException)
            {
                // A RaftException means that an address from the configuration is unusable. That affects only this
                // peer.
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
            // A refusal comes only after the connect, so only a connection that has lasted resets the backoff. When
            // such a connection breaks, it is dialled again at once (rule E2).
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

    /// <summary>
    /// Adopts the peer's current addresses. Returns false if the present connection leads to an address that the peer
    /// has left.
    /// </summary>
    private bool Follow()
    {
        PeerTarget now = peer.Target;
        if (ReferenceEquals(now, target))
        {
            return true;
        }
        target = now;
        isElsewhere = false;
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
        HelloResponse response = ExchangeHellos(wire, deadline) with { DialledAt = Place, IsGuess = isElsewhere };
        isThere = response.Self.From == target.Id;
        HelloResponse outcome = context.Gate.OnResponse(peer.Target.Id, response);
        if (outcome.Verdict == HelloVerdict.Forming)
        {
            // The peer was reached, so earlier errors are over. The code that forms the cluster logs what it is waiting
            // for.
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
    /// Exchanges the hellos. With TLS 1.3, a peer that refuses our certificate says so only after our half of the TLS
    /// handshake, or just disconnects. So an error here is reported as a possible refusal.
    /// </summary>
    private HelloResponse ExchangeHellos(ChannelWire wire, long deadline)
    {
        try
        {
            return ChannelHandshake.SendHello(wire, context.Gate.Hello(peer.Target.Id, kind), deadline, context.Now);
        }
        catch (Exception e) when (wire.IsSecure && e is IOException or SocketException)
        {
            throw new PeerTlsException(
                $"it ended the connection behind the TLS handshake ({e.Message}); if it refuses this member's certificate, its log says why"
            );
        }
    }

    /// <summary>Registers the socket before it blocks, so that <see cref="Dispose"/> can end the wait.</summary>
    private void Adopt(Socket dialling)
    {
        lock (socketGate)
        {
            socket = dialling;
            connecting = true;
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
            socket = null;
            connecting = false;
        }
        writer.Close();
        if (was)
        {
            peer.OnSendingChanged(kind);
        }
    }

    /// <summary>Waits before the next attempt to connect, with exponential backoff and jitter.</summary>
    /// <param name="failures">The number of attempts that have failed in a row.</param>
    /// <param name="begun">The start of the last attempt. The pause counts from there, so an attempt that timed out has
    /// already served as the pause.</param>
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
    /// Logs an error when it differs from the last one, and not at every attempt. An attempt that <see cref="DialNow"/>
    /// has aborted is not logged.
    /// </summary>
    private void Complain(string trouble)
    {
        if (stopping || dialNow || !complaints.IsNews(isElsewhere, trouble))
        {
            return;
        }
        // Both channels usually have the same error, so only the control channel logs it.
        if (kind == ChannelKind.Forward && !peer.Channel(ChannelKind.Control).Connected)
        {
            return;
        }
        context.Log.LogWarning(RaftEvents.PeerUnreachable, "Member {Peer}: {Problem}", peer.Target.Title, trouble);
    }
}
